package etalon

import (
	"context"
	"errors"
	"io"
	"iter"
	"time"

	"etalon.dev/clients/go/storepb"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"
)

const confirmTimeout = 5 * time.Second

// watchLimits are the times after which a running watch reports an outage.
type watchLimits struct {
	silence time.Duration // Without a response on an open stream. An idle one responds every 5 s.
	outage  time.Duration // Without a stream.
}

// A Feed selects the changes of [Client.Watch]. The zero value selects all changes from now on.
type Feed struct {
	Spaces      []string    // Only these spaces. Empty means all.
	ShardingKey ShardingKey // Only this sharding key. Excludes Parts and Consumer.
	Part, Parts uint32      // Only this part, counted from 0, of up to 64.
	Resume      []byte      // Continues after the batch with this token, which needs the same selection.
	Consumer    string      // A name in spec.changes.consumers, for which a scale-down waits.
}

// A ChangeBatch is an element of a watch.
type ChangeBatch struct {
	Events            []ChangeEvent // Those of one sharding key are in the order of their application.
	Token             []byte        // Resumes the watch after this batch.
	UnavailableShards []string      // Their changes are delayed.
	DroppedSpaces     []string      // They were dropped before the events. Only a watch of all spaces gets them.
	Outage            error         // Why the client cannot resume the stream. The batch is then empty.
}

// A ChangeEvent has the selected changes of one transaction, or the removal of one expired record.
type ChangeEvent struct {
	Changes []Change  // In the order of their application.
	Time    time.Time // It does not order events.
}

// A ChangeKind says what a [Change] did.
type ChangeKind uint8

const (
	// ChangePut means that the record has the change's value and expiry now.
	ChangePut ChangeKind = iota + 1
	// ChangeDelete means that the record is deleted. It may not have existed.
	ChangeDelete
	// ChangeDeleteRange means that a range of keys of the sharding key and space is deleted.
	ChangeDeleteRange
	// ChangeExpired means that the record has been removed, some time after it expired.
	ChangeExpired
)

// A Change is one change of a [ChangeEvent].
type Change struct {
	Kind       ChangeKind
	Entry             // Only ChangePut has a value and an expiry, and ChangeDeleteRange has no key.
	Start, End string // For ChangeDeleteRange: the keys in [Start, End), where "" is no bound.
	// Unless it is zero, the keyless record with this routing value and the same space and key is deleted too.
	RemovesKeyless ShardingKey
}

// Watch iterates over the collection's changes until the context ends. The first batch has no events,
// and an idle watch yields about every 5 s.
//
// The client's default timeout limits the wait for the first batch. After it, the client resumes a broken
// stream for as long as it takes, and meanwhile yields empty batches with an Outage. For a consumer,
// continuing the loop confirms that it has processed the batch.
//
// An error is the last element. After [ErrCursorExpired] or [ErrHistoryChanged], take a new token and scan
// again. Leaving the loop ends the stream, and each loop starts a new one.
func (c *Client) Watch(ctx context.Context, feed Feed) iter.Seq2[ChangeBatch, error] {
	request := proto.CloneOf(&storepb.WatchRequest{Spaces: feed.Spaces, ShardingKey: feed.ShardingKey.proto(), Part: feed.Part,
		Parts: feed.Parts, ResumeToken: feed.Resume, Consumer: feed.Consumer})
	_, invalid := encode(nil, request)
	return func(yield func(ChangeBatch, error) bool) {
		w := watch{retry: c.newRetry(ctx), request: request, token: request.ResumeToken, yield: yield}
		if invalid != nil {
			yield(ChangeBatch{}, invalid)
		} else if err := w.run(); err != nil {
			yield(ChangeBatch{}, err)
		}
	}
}

type watch struct {
	retry   retry // Once the watch has started, its deadline is when to report an outage.
	request *storepb.WatchRequest
	token   []byte
	yield   func(ChangeBatch, error) bool
	started bool
}

// run returns nil when the application stops.
func (w *watch) run() error {
	retry, client := &w.retry, w.retry.client
	retry.deadline = retry.start.Add(client.timeout)
	for {
		failure := w.attempt()
		switch {
		case failure == nil:
			return nil
		case failure.Code == codes.ResourceExhausted:
			failure = newError(codes.Unavailable, failure.Reason, failure.Message, nil)
		case failure.Code == codes.Unimplemented && failure != errUnknownChange:
			failure = &Error{Code: codes.Unimplemented, Message: "Watch needs routers of version 0.4.0 or later: upgrade the collection"}
		}
		err := retry.after(failure)
		if err == nil {
			continue
		}
		if !w.started || retry.ctx.Err() != nil || !errors.Is(err, ErrDeadlineExceeded) {
			return err
		}
		if !w.yield(ChangeBatch{Token: w.current().ResumeToken, Outage: err}, nil) {
			return nil
		}
		retry.deadline = time.Now().Add(client.watchLimits.outage)
	}
}

// current returns a new request with the last token.
func (w *watch) current() *storepb.WatchRequest {
	request := proto.CloneOf(w.request)
	request.ResumeToken = append([]byte(nil), w.token...)
	return request
}

// attempt reads one stream. It returns nil when the application stops.
func (w *watch) attempt() *Error {
	retry, client := &w.retry, w.retry.client
	ctx, cancel := context.WithCancel(retry.ctx)
	defer cancel()
	stalled := time.AfterFunc(time.Until(retry.deadline), cancel)
	defer stalled.Stop()
	lease, failure := client.routers.pick(ctx, cancel, 1) // A brief pause of a router must not move all its watchers.
	if failure != nil {
		return failure
	}
	defer lease.release()
	defer context.AfterFunc(client.ctx, cancel)()
	lease.listens.Store(true)
	if w.started {
		stalled.Reset(client.watchLimits.silence)
	}
	stream, err := lease.conn.Watch(ctx, w.current())
	for received := 0; err == nil; received++ {
		var response *storepb.WatchResponse
		if response, err = stream.Recv(); err != nil {
			if !stalled.Stop() && w.started {
				retry.last = abandonedError()
			} else if received > 0 {
				retry.deadline = time.Now().Add(client.watchLimits.outage)
			}
			break
		}
		stalled.Stop() // The time that the application takes does not count.
		if received > 0 {
			retry.backoff = backoff{} // Streams that fail right after their first response must back off too.
		}
		w.started, w.token, retry.last = true, append(w.token[:0:0], response.ResumeToken...), nil
		batch, ok := batchOf(response)
		if !ok {
			return errUnknownChange
		}
		if !w.yield(batch, nil) {
			return nil
		}
		if response.Confirm {
			go client.confirm(w.current())
		}
		retry.deadline = time.Now().Add(client.watchLimits.silence)
		stalled.Reset(client.watchLimits.silence)
	}
	if err == io.EOF {
		return newError(codes.Unavailable, "", "the router ended the stream", nil)
	}
	return lease.failure(err)
}

// confirm ignores failures, because a later response asks again.
func (c *Client) confirm(request *storepb.WatchRequest) {
	ctx, cancel := context.WithTimeout(c.ctx, confirmTimeout)
	defer cancel()
	if lease, failure := c.routers.pick(ctx, cancel, 0); failure == nil {
		defer lease.release()
		_, _ = lease.conn.ConfirmWatch(ctx, request)
	}
}

var errUnknownChange = &Error{Code: codes.Unimplemented, Message: "the router sent a change that this client cannot read: upgrade the client"}

// batchOf allocates the changes of all events at once.
func batchOf(response *storepb.WatchResponse) (batch ChangeBatch, ok bool) {
	count := 0
	for _, event := range response.Events {
		count += len(event.Changes)
	}
	events, changes := make([]ChangeEvent, len(response.Events)), make([]Change, count)
	for i, event := range response.Events {
		n := len(event.Changes)
		events[i] = ChangeEvent{Changes: changes[:n:n], Time: time.UnixMilli(int64(event.TimeMillis))}
		for j, change := range event.Changes {
			if !changes[j].read(change, event.ShardingKeys) {
				return ChangeBatch{}, false
			}
		}
		changes = changes[n:]
	}
	return ChangeBatch{Events: events, Token: response.ResumeToken, UnavailableShards: response.UnavailableShards, DroppedSpaces: response.DroppedSpaces}, true
}

func (c *Change) read(change *storepb.RecordChange, keys []*storepb.ShardingKey) bool {
	if uint64(change.ShardingKeyIndex) >= uint64(len(keys)) {
		return false
	}
	c.Entry = entryOf(Record{shardingKeyOf(keys[change.ShardingKeyIndex]), change.Space, string(change.Key), change.GetPut()}, change.ExpiresAtMillis)
	c.RemovesKeyless = shardingKeyOf(change.RemovesKeyless)
	switch action := change.Action.(type) {
	case *storepb.RecordChange_Put:
		c.Kind = ChangePut
	case *storepb.RecordChange_Delete:
		c.Kind = ChangeDelete
	case *storepb.RecordChange_DeleteRange:
		c.Kind, c.Start, c.End = ChangeDeleteRange, string(action.DeleteRange.GetStart()), string(action.DeleteRange.GetEnd())
	case *storepb.RecordChange_Expired:
		c.Kind = ChangeExpired
	}
	return c.Kind != 0
}
