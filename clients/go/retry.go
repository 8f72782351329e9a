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

	// How often one call may correct its expiry for a clock that is behind.
	maxCorrections = 3
)

// backoff produces jittered, exponentially growing delays. The zero value starts at minBackoff.
type backoff struct{ limit time.Duration }

func (b *backoff) next() time.Duration {
	b.limit = min(max(2*b.limit, 2*minBackoff), maxBackoff)
	return b.limit/2 + rand.N(b.limit/2)
}

// retry holds the state of one call across its attempts and decides how the call ends.
type retry struct {
	client   *Client
	ctx      context.Context
	start    time.Time
	deadline time.Time
	backoff  backoff
	last     *Error // Why the last attempt failed.
	moves    int    // How many frozen routers the call has left.
	invalid  *Error // Why the call must not be sent.

	// These are zero for a read.
	claim
	scope       ShardingKey
	wireID      *storepb.RequestId // Part of the request.
	corrections int
}

func (c *Client) newRetry(ctx context.Context) retry {
	now := time.Now()
	deadline, ok := ctx.Deadline()
	if !ok {
		deadline = now.Add(c.timeout)
	}
	return retry{client: c, ctx: ctx, start: now, deadline: deadline}
}

// identify makes the call a write and returns the request ID for all its attempts. The scope is zero for
// a map call. The caller must call finish.
func (r *retry) identify(scope ShardingKey, given RequestID, minTTL time.Duration) *storepb.RequestId {
	r.scope = scope
	timeout := r.deadline.Sub(r.start)
	minTTL = max(minTTL, min(max(timeout, 0), maxTTL)+ttlSlack)
	var left time.Duration
	if given.Client == 0 {
		r.id, r.choseExpiry = r.client.randomID(max(given.TTL, minTTL)).startingAt(r.start), true
		left = r.id.TTL
	} else {
		r.claim = processIDs.acquire(given, scope, minTTL, r.start)
		left = r.id.end.Sub(r.start)
	}
	if timeout > left-ttlMargin {
		r.deadline = r.id.lastAttempt()
	}
	// Shards before data format 6 ignore the expiry, so the TTL must reach it.
	ttl := min(max(r.id.TTL, left), maxTTL)
	r.wireID = &storepb.RequestId{Client: r.id.Client, Sequence: r.id.Sequence, TtlMillis: millis(ttl), ExpiresAtMillis: r.id.expiryMillis()}
	return r.wireID
}

// write is identify for the calls on a Batch stream.
func (r *retry) write(scope ShardingKey, options []CallOption) *storepb.RequestId {
	return r.identify(scope, r.accept(options, basicOptions).id, 0)
}

// accept collects the options of a call on a Batch stream. If one is wrong, the call will fail unsent.
func (r *retry) accept(options []CallOption, allowed optionGroups) callOptions {
	collected := collect(options)
	r.invalid = collected.check(allowed)
	return collected
}

func (r *retry) writes() bool { return r.id.Client != 0 }

// finish records the outcome for later calls with the same request ID.
func (r *retry) finish() { processIDs.release(&r.claim) }

// extend moves the request to a later expiry, and reports whether that was safe.
func (r *retry) extend(id timedID, renewal bool) bool {
	if !processIDs.extend(&r.claim, id, renewal) {
		return false
	}
	r.wireID.ExpiresAtMillis = id.expiryMillis()
	return true
}

// correctClock raises the expiry if failure shows that the wall clock is behind and no attempt can have
// been applied. It reports whether it has changed the request.
func (r *retry) correctClock(failure *Error) bool {
	if failure.Reason != reasonRequestExpired || r.doubt == maybeApplied || r.corrections == maxCorrections {
		return false
	}
	r.corrections++
	id := r.id
	id.ExpiresAt = time.UnixMilli(failure.timeMillis + time.Until(id.end).Milliseconds())
	return id.ExpiresAt.After(r.id.ExpiresAt) && r.extend(id, false)
}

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
	if failure.abandoned {
		r.moves++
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
	if r.writes() && !r.deadline.Before(r.id.lastAttempt()) {
		e.Message = "the request ID has expired, or expires within 5 s"
	}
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
	r.answered = e.definitive()
	if processIDs.contested(&r.claim) || (r.doubt == maybeRepeat && !e.rejectsRequest()) {
		r.doubt = maybeApplied
	}
	if !r.writes() || r.answered || r.doubt != maybeApplied {
		copied := *e // The calls of a failed stream share e.
		return &copied
	}
	unknown := newError(e.Code, reasonOutcomeUnknown, "the write may have been applied: "+e.describe(), nil)
	unknown.RequestID, unknown.cause = r.repeatable().RequestID, e.cause
	if r.entry == nil {
		processIDs.adopt(r.repeatable(), r.scope)
	}
	return unknown
}
