package cluster

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"time"
)

// Write is one request to change something, whatever became of it.
type Write struct {
	Time      time.Time
	User      string
	Agent     string // User-Agent
	Verb      string // create, update, patch, delete, deletecollection
	Resource  string // "statefulsets", "pods/status"
	Namespace string
	Name      string
	Code      int
	Body      json.RawMessage // as sent; nil for secrets, leases and questions of access
}

func (w Write) String() string {
	return fmt.Sprintf("%s %s %s %s/%s by %s (%s): %d", w.Time.Format("15:04:05.000"), w.Verb, w.Resource, w.Namespace, w.Name,
		w.User, w.Agent, w.Code)
}

// Writes are all since a moment, in the order in which they were answered. Only those for which want says true are kept.
func Writes(ctx context.Context, c Cluster, since time.Time, want func(Write) bool) ([]Write, error) {
	return audited(ctx, c, since, func(w Write) bool { return w.Verb != "get" && want(w) })
}

// SecretRequests is like Writes for Secrets alone, and includes the requests that read one.
func SecretRequests(ctx context.Context, c Cluster, since time.Time, want func(Write) bool) ([]Write, error) {
	return audited(ctx, c, since, func(w Write) bool { return w.Resource == "secrets" && want(w) })
}

func audited(ctx context.Context, c Cluster, since time.Time, want func(Write) bool) ([]Write, error) {
	log, err := c.AuditLog(ctx)
	if err != nil {
		return nil, err
	}
	var writes []Write
	for line := range bytes.Lines(log) {
		var event struct {
			RequestReceivedTimestamp time.Time
			Verb                     string
			UserAgent                string
			User                     struct{ Username string }
			ObjectRef                struct{ Resource, Subresource, Namespace, Name string }
			ResponseStatus           struct{ Code int }
			RequestObject            json.RawMessage
		}
		if !bytes.HasSuffix(line, []byte("\n")) {
			break // the server is writing it
		}
		if err := json.Unmarshal(line, &event); err != nil {
			return nil, fmt.Errorf("audit log: %w", err)
		}
		write := Write{
			Time: event.RequestReceivedTimestamp, User: event.User.Username, Agent: event.UserAgent, Verb: event.Verb,
			Resource: event.ObjectRef.Resource, Namespace: event.ObjectRef.Namespace, Name: event.ObjectRef.Name,
			Code: event.ResponseStatus.Code, Body: event.RequestObject,
		}
		if event.ObjectRef.Subresource != "" {
			write.Resource += "/" + event.ObjectRef.Subresource
		}
		if !write.Time.Before(since) && want(write) {
			writes = append(writes, write)
		}
	}
	return writes, nil
}
