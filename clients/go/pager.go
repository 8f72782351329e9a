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
	// consume passes a page to the application and returns its token. It returns stop if the
	// application has left its loop.
	consume func(page *Page) (token []byte, stop bool)

	token []byte
}

// run returns nil after the last page or when the application stops.
func (p *pager[Page]) run() error {
	for !p.retry.over() {
		failure := p.attempt()
		if failure == nil {
			return nil
		}
		if err := p.retry.after(failure); err != nil {
			return err
		}
	}
	return p.retry.interrupted()
}

func (p *pager[Page]) attempt() *Error {
	retry := &p.retry
	ctx, cancel := context.WithCancel(retry.ctx)
	defer cancel()
	stalled := time.AfterFunc(time.Until(retry.deadline), cancel)
	defer stalled.Stop()

	conn, failure := retry.client.routers.pick(ctx)
	if failure != nil {
		return failure
	}
	defer conn.release()
	defer context.AfterFunc(retry.client.ctx, cancel)()
	if retry.id.Client != 0 && time.Now().After(retry.lastAttempt()) {
		return newError(codes.FailedPrecondition, "", "the map call cannot resume, because its request ID is about to expire", nil)
	}
	if retry.id.Client != 0 && retry.uncertain {
		// A bucket that an earlier stream has run on would run again once the request ID has expired.
		var release context.CancelFunc
		ctx, release = context.WithDeadline(ctx, retry.lastAttempt())
		defer release()
	}
	stream, err := p.open(ctx, conn, p.token)
	if err != nil {
		return conn.failure(err)
	}
	for first := true; ; first = false {
		page, err := stream.Recv()
		if err == io.EOF && first {
			return nil
		} else if err == io.EOF {
			return newError(codes.Unavailable, "", "the router ended the stream before the last page", nil)
		} else if err != nil {
			failure := conn.failure(err)
			// Unless the router rejected it as a whole, a map call may have run on some buckets.
			switch failure.Code {
			case codes.InvalidArgument, codes.OutOfRange, codes.Unimplemented:
			default:
				retry.uncertain = true
			}
			return failure
		}
		retry.uncertain = true // A map call runs on further buckets while this page is consumed.

		stalled.Stop() // The time that the application takes does not count.
		token, stop := p.consume(page)
		if stop {
			return nil
		}
		if len(token) == 0 || !bytes.Equal(token, p.token) {
			p.progressed(token)
		}
		stalled.Reset(time.Until(retry.deadline))
		if len(token) == 0 {
			_, _ = stream.Recv() // Reading the status keeps the router from seeing a cancelled call.
			return nil
		}
	}
}

func (p *pager[Page]) progressed(token []byte) {
	p.token = token
	p.retry.backoff, p.retry.last = backoff{}, nil
	p.retry.deadline = p.retry.client.newRetry(p.retry.ctx).deadline
}
