package etalon

import (
	"bytes"
	"context"
	"io"
	"time"

	"etalon.dev/clients/go/storepb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
)

// A pager reads a stream of pages and resumes it from the last token when it breaks.
type pager[Page any] struct {
	retry retry
	// open starts the stream after token, which is empty at the beginning.
	open func(ctx context.Context, store storepb.StoreClient, token []byte) (grpc.ServerStreamingClient[Page], error)
	// consume passes a page to the application and returns its token.
	consume func(page *Page) (token []byte, next step)

	token []byte
	// Whether another stream of a writing map call may have run buckets after the token.
	overlaps bool
	// Whether a writing map call may outlast its first expiry. A needless renewal would make it unrepeatable.
	mayOutlastID bool
}

// A step says what follows a page.
type step uint8

const (
	readOn step = iota
	stop        // The call is complete, or the application has left its loop.
	renew       // The call continues on a new stream, with a new expiry.
)

// run returns nil after the last page or when the application stops.
func (p *pager[Page]) run() error {
	for !p.retry.over() {
		next, failure := p.attempt()
		if failure != nil {
			if err := p.retry.after(failure); err != nil {
				return err
			}
		} else if next == stop {
			return nil
		}
	}
	return p.retry.interrupted()
}

// renewable reports whether the buckets after the token may run with a later expiry.
func (p *pager[Page]) renewable() bool { return p.retry.choseExpiry && p.mayOutlastID && !p.overlaps }

// attempt reads one stream. The step is valid if there is no failure.
func (p *pager[Page]) attempt() (step, *Error) {
	retry := &p.retry
	ctx, cancel := context.WithCancel(retry.ctx)
	defer cancel()
	stalled := time.AfterFunc(time.Until(retry.deadline), cancel)
	defer stalled.Stop()

	moves := retry.moves
	if retry.writes() {
		moves = max(moves, 1) // A move limits the call to its TTL, so a brief pause must not cause one.
	}
	lease, failure := retry.client.routers.pick(ctx, cancel, moves)
	if failure != nil {
		return stop, failure
	}
	defer lease.release()
	defer context.AfterFunc(retry.client.ctx, cancel)()
	if retry.writes() && time.Now().After(retry.id.lastAttempt()) {
		return stop, newError(codes.FailedPrecondition, "", "the map call cannot resume, because its request ID is about to expire", nil)
	}
	if retry.writes() && p.overlaps {
		// A bucket that an earlier stream has run on would run again once the request ID has expired.
		var release context.CancelFunc
		ctx, release = context.WithDeadline(ctx, retry.id.lastAttempt())
		defer release()
	}
	stream, err := p.open(ctx, lease.conn, p.token)
	if err != nil {
		return stop, lease.failure(err)
	}
	start := p.token
	next, failure := p.read(stream, lease, stalled)
	if failure != nil {
		p.overlaps = true
	} else if next == renew {
		failure = p.renew(start)
	}
	return next, failure
}

func (p *pager[Page]) read(stream grpc.ServerStreamingClient[Page], lease *lease, stalled *time.Timer) (step, *Error) {
	retry := &p.retry
	for first := true; ; first = false {
		page, err := stream.Recv()
		if err == io.EOF && first {
			retry.answered = true
			return stop, nil
		} else if err == io.EOF {
			return stop, newError(codes.Unavailable, "", "the router ended the stream before the last page", nil)
		} else if err != nil {
			failure := lease.failure(err)
			// Unless the router rejected it as a whole, a map call may have run on some buckets.
			switch failure.Code {
			case codes.InvalidArgument, codes.OutOfRange, codes.Unimplemented:
			default:
				retry.markLost()
			}
			return stop, failure
		}
		retry.markLost() // A map call runs on further buckets while this page is consumed.

		stalled.Stop() // The time that the application takes does not count.
		token, next := p.consume(page)
		if next == stop {
			return stop, nil
		}
		if next == readOn && len(token) == 0 {
			next, retry.answered = stop, true
		}
		if next == stop || !bytes.Equal(token, p.token) {
			p.progressed(token)
		}
		stalled.Reset(time.Until(retry.deadline))
		if next != readOn {
			_, _ = stream.Recv() // Reading the status keeps the router from seeing a cancelled call.
			return next, nil
		}
	}
}

// renew handles the request for a new expiry from a stream that began at the token start. It returns a
// failure if the next stream must back off.
func (p *pager[Page]) renew(start []byte) *Error {
	if !p.renewable() || !p.retry.extend(p.retry.id.startingAt(time.Now()), true) {
		p.overlaps = true
		return newError(codes.Unavailable, "", "the request ID cannot be renewed, because another stream has used it", nil)
	}
	if bytes.Equal(start, p.token) {
		return newError(codes.Unavailable, "", "the router asks for a new expiry without making progress: check the clocks", nil)
	}
	return nil
}

func (p *pager[Page]) progressed(token []byte) {
	p.token = token
	p.retry.backoff, p.retry.last, p.retry.moves = backoff{}, nil, 0
	p.retry.deadline = p.retry.client.newRetry(p.retry.ctx).deadline
}
