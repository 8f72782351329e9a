package etalon

import (
	"fmt"
	"sync"
	"time"

	"etalon.dev/clients/go/storepb"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"
)

const (
	maxMessageBytes = 64 << 20
	// callOverhead bounds what a BatchRequest adds to a call: its tag, length, ID and timeout.
	callOverhead = 32
	// Larger buffers are not kept for reuse.
	maxPooledBytes = 16 << 10
)

// A call is one request on its way through the queue and a Batch stream. Whoever removes it from the
// queue or from its stream's pending calls, under the queue's mutex, owns it and must finish it.
type call struct {
	body     []byte // The encoded Request without its ID and timeout.
	deadline time.Time
	timer    *time.Timer
	done     chan struct{}

	// The attempt in progress.
	id       uint64
	lane     lane
	moves    int               // How many frozen routers the call has left.
	stream   *stream           // Nil until the call is sent.
	response *storepb.Response // Nil if the attempt ended without one.
	failure  *Error            // Why there is no response.
}

var callPool = sync.Pool{New: func() any {
	return &call{timer: time.NewTimer(maxTTL), done: make(chan struct{}, 1)}
}}

func (c *call) finish(response *storepb.Response, failure *Error) {
	c.response, c.failure = response, failure
	c.done <- struct{}{}
}

func (c *call) release() {
	c.timer.Stop()
	c.stream, c.response, c.failure = nil, nil, nil
	if cap(c.body) > maxPooledBytes {
		c.body = nil
	}
	callPool.Put(c)
}

// encode appends a request to buffer. It rejects what would break a stream that other calls share.
func encode(buffer []byte, request proto.Message) ([]byte, *Error) {
	if size := proto.Size(request); size > maxMessageBytes-callOverhead {
		message := fmt.Sprintf("the request has %d bytes, and a message is limited to 64 MiB", size)
		return nil, newError(codes.InvalidArgument, "TOO_LARGE", message, nil)
	}
	buffer, err := proto.MarshalOptions{UseCachedSize: true}.MarshalAppend(buffer, request)
	if err != nil {
		return nil, invalidArgument("names of spaces and functions, and JSON, must be valid UTF-8: %v", err)
	}
	return buffer, nil
}

// do sends a request on a Batch stream and retries it until it has a result.
func (c *Client) do(retry *retry, request *storepb.Request) (*storepb.Response, error) {
	defer retry.finish()
	if retry.invalid != nil {
		return nil, retry.fail(retry.invalid)
	}
	timeout := retry.deadline.Sub(retry.start)
	if retry.ctx.Err() != nil || timeout <= 0 {
		return nil, retry.interrupted()
	}
	call := callPool.Get().(*call)
	defer call.release()
	call.body, call.deadline = call.body[:0], retry.deadline
	call.timer.Reset(timeout)

	for call.lane = firstAttempts; ; call.lane = retries {
		if err := c.attempt(retry, call, request); err != nil {
			return nil, err
		}
		failure, inDoubt := call.failure, false
		if call.response == nil {
			inDoubt = call.stream != nil && !failure.unexecuted
		} else if reported := call.response.GetError(); reported != nil {
			failure = fromProto(reported)
			inDoubt = failure.inconclusive()
		} else {
			retry.answered = true
			return call.response, nil
		}
		if inDoubt {
			retry.markLost()
		}
		if !retry.over() && retry.correctClock(failure) {
			call.body = call.body[:0]
		} else if err := retry.after(failure); err != nil {
			return nil, err
		}
	}
}

// attempt sends the call once, and encodes it first if it has no body. An error ends the call. The slot
// is held only here, so calls that back off from one shard do not delay those for others.
func (c *Client) attempt(retry *retry, call *call, request *storepb.Request) error {
	if !c.acquireSlot(retry, call) {
		return retry.interrupted()
	}
	defer c.window.leave()
	if len(call.body) == 0 {
		var invalid *Error
		if call.body, invalid = encode(call.body, request); invalid != nil {
			return retry.fail(invalid)
		}
	}
	call.moves = retry.moves
	if c.exchange(retry, call) {
		return nil
	}
	if call.stream != nil {
		retry.markLost()
	}
	return retry.interrupted()
}

func (c *Client) acquireSlot(retry *retry, call *call) bool {
	ticket := c.window.enter(call.lane)
	if ticket == nil {
		return true
	}
	// Close needs no case, because it ends the calls that hold the slots.
	select {
	case <-ticket.granted:
		return true
	case <-retry.ctx.Done():
	case <-call.timer.C:
	}
	c.window.cancel(ticket)
	return false
}

// exchange queues the call and reports whether it finished before its deadline or cancellation.
func (c *Client) exchange(retry *retry, call *call) bool {
	c.queue.add(call)
	select {
	case <-call.done:
	case <-retry.ctx.Done():
		if c.queue.withdraw(call) {
			return false
		}
	case <-call.timer.C:
		if c.queue.withdraw(call) {
			return false
		}
	}
	if call.response != nil {
		c.queue.resumed()
	}
	return true
}
