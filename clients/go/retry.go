package etalon

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"etalon.dev/clients/go/storepb"
	"google.golang.org/grpc/codes"
)

const (
	minBackoff = 10 * time.Millisecond
	maxBackoff = 500 * time.Millisecond

	maxTTL = 600 * time.Second
	// A request ID outlives the deadline by ttlSlack. No attempt is sent in its last ttlMargin,
	// because the shard could have forgotten the first result when the attempt arrives.
	ttlSlack  = 10 * time.Second
	ttlMargin = 5 * time.Second
)

// backoff produces jittered, exponentially growing delays. The zero value starts at minBackoff.
type backoff struct{ limit time.Duration }

func (b *backoff) next() time.Duration {
	b.limit = min(max(2*b.limit, 2*minBackoff), maxBackoff)
	return b.limit/2 + rand.N(b.limit/2)
}

// retry holds the state of one call across its attempts and decides how the call ends.
type retry struct {
	client    *Client
	ctx       context.Context
	start     time.Time
	deadline  time.Time
	backoff   backoff
	id        RequestID // Zero for a read.
	uncertain bool      // Whether an attempt may have been applied.
	last      *Error    // Why the last attempt failed.
}

func (c *Client) newRetry(ctx context.Context) retry {
	now := time.Now()
	deadline, ok := ctx.Deadline()
	if !ok {
		deadline = now.Add(c.timeout)
	}
	return retry{client: c, ctx: ctx, start: now, deadline: deadline}
}

// identify makes the call a write and returns the request ID for all its attempts. It never shortens
// a TTL that is already set.
func (r *retry) identify(options []CallOption) *storepb.RequestId {
	given := collect(options).id
	r.id.Client, r.id.Sequence = given.Client, given.Sequence
	if r.id.Client == 0 {
		r.id.Client, r.id.Sequence = r.client.id, r.client.sequence.Add(1)
	}
	r.id.TTL = min(max(r.id.TTL, given.TTL, min(r.deadline.Sub(r.start), maxTTL)+ttlSlack), maxTTL)
	if r.deadline.After(r.lastAttempt()) {
		r.deadline = r.lastAttempt()
	}
	return &storepb.RequestId{Client: r.id.Client, Sequence: r.id.Sequence, TtlMillis: millis(r.id.TTL)}
}

// lastAttempt returns the time after which a write must not be sent.
func (r *retry) lastAttempt() time.Time { return r.start.Add(r.id.TTL - ttlMargin) }

// over reports whether the call was cancelled, the client closed or the deadline reached.
func (r *retry) over() bool {
	return r.ctx.Err() != nil || r.client.ctx.Err() != nil || time.Until(r.deadline) <= 0
}

// after handles a failed attempt. It waits and returns nil if another should follow, and otherwise
// returns the error of the call.
func (r *retry) after(failure *Error) error {
	if failure.rejectedSecret != 0 {
		if secrets := r.client.routers.secrets; !secrets.rejected(failure.rejectedSecret) {
			return r.failLogin(failure)
		}
	} else if failure.kind == ErrClosed || !failure.retryable() {
		return r.fail(failure)
	}
	// An attempt that the end of the call cut short says less than the one before it.
	if failure.Reason != "" || !r.over() {
		r.last = failure
	}
	timer := time.NewTimer(min(r.backoff.next(), time.Until(r.deadline)))
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-r.ctx.Done():
	case <-r.client.ctx.Done():
	}
	if r.over() {
		return r.interrupted()
	}
	return nil
}

// interrupted returns the error of a call that is over.
func (r *retry) interrupted() error {
	if errors.Is(r.ctx.Err(), context.Canceled) {
		return r.fail(&Error{Code: codes.Canceled, Message: "the call was cancelled", cause: context.Canceled})
	}
	if r.client.ctx.Err() != nil {
		return r.fail(closedError())
	}
	if r.last != nil && r.last.rejectedSecret != 0 && r.client.routers.rejects() {
		return r.failLogin(r.last)
	}
	e := newError(codes.DeadlineExceeded, "DEADLINE_PASSED", "the deadline passed", nil)
	e.cause = context.DeadlineExceeded
	if r.last != nil {
		e.Message += "; last attempt: " + r.last.describe()
		if r.last.Reason != "" && r.last.kind != ErrOutcomeUnknown {
			e.Reason = r.last.Reason
		}
	}
	if outage := r.client.routers.outage(); outage != "" {
		e.Message += "; no router is reachable: " + outage
	}
	return r.fail(e)
}

// failLogin returns the error of a call whose credentials were rejected.
func (r *retry) failLogin(rejection *Error) error {
	secrets, e := r.client.routers.secrets, *rejection
	e.Message = "the router rejects the credentials in " + secrets.directory + ": " + e.Message + secrets.problems()
	return r.fail(&e)
}

// fail returns e, or ErrOutcomeUnknown if e would hide that a write may have been applied.
func (r *retry) fail(e *Error) error {
	if r.id.Client == 0 || !r.uncertain || e.definitive() {
		copied := *e // The calls of a failed stream share e.
		return &copied
	}
	unknown := newError(e.Code, reasonOutcomeUnknown, "the write may have been applied: "+e.describe(), nil)
	unknown.RequestID, unknown.cause = r.id, e.cause
	return unknown
}
