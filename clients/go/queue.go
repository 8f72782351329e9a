package etalon

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"etalon.dev/clients/go/storepb"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/encoding/protowire"
)

const (
	maxBatchBytes = 1 << 20
	// So many calls are sent without waiting for goroutines that may add more.
	enoughCalls = 128

	// Field numbers in store.proto.
	requestsField = 1 // BatchRequest.requests
	idField       = 1 // Request.id
	timeoutField  = 2 // Request.timeout_millis
)

// The queue holds the calls that wait for a Batch stream. The streams of all routers take turns at
// emptying it, so batches do not shrink with the number of routers, and a blocked stream takes none.
type queue struct {
	ready  chan struct{} // Holds a token when a stream should take the waiting calls.
	waking atomic.Int32  // Calls that have a response and whose goroutines have not run yet.

	mu      sync.Mutex // Also guards the pending calls of each stream.
	waiting [2][]*call // By lane.
	turn    lane       // The lane that starts the next batch.
	lastID  uint64
	closed  bool
}

func newQueue() *queue { return &queue{ready: make(chan struct{}, 1)} }

func (q *queue) signal() {
	select {
	case q.ready <- struct{}{}:
	default:
	}
}

func (q *queue) length() int { return len(q.waiting[firstAttempts]) + len(q.waiting[retries]) }

func (q *queue) add(c *call) {
	c.stream = nil
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.closed {
		c.finish(nil, closedError())
		return
	}
	q.waiting[c.lane] = append(q.waiting[c.lane], c)
	// A batch costs the servers as much as dozens of calls, and gRPC's Send returns too early for calls
	// to pile up behind it. Goroutines that just got responses are runnable and will probably call
	// again, so the last of them starts the batch.
	if q.waking.Load() == 0 || q.length() >= enoughCalls {
		q.signal()
	}
}

// withdraw takes a call back and returns true, or returns false once the call has finished.
func (q *queue) withdraw(c *call) bool {
	q.mu.Lock()
	found := false
	if c.stream != nil {
		_, found = c.stream.pending[c.id]
		delete(c.stream.pending, c.id)
	} else if i := slices.Index(q.waiting[c.lane], c); i >= 0 {
		found = true
		q.waiting[c.lane] = slices.Delete(q.waiting[c.lane], i, i+1)
	}
	q.mu.Unlock()
	if !found {
		<-c.done
	}
	return found
}

// resumed is called by each goroutine that a response has woken.
func (q *queue) resumed() {
	if q.waking.Add(-1) == 0 {
		q.mu.Lock()
		defer q.mu.Unlock()
		if q.length() > 0 {
			q.signal()
		}
	}
}

// take moves the next batch to the stream's pending calls and returns it, or nil if there is none.
func (q *queue) take(s *stream) *storepb.BatchRequest {
	q.mu.Lock()
	defer q.mu.Unlock()
	select {
	case <-q.ready: // This token is for calls that are taken now.
	default:
	}
	var counts [2]int
	size := 0
	for _, l := range [...]lane{q.turn, q.turn.other()} {
		for _, c := range q.waiting[l] {
			next := len(c.body) + callOverhead
			if s.ended || (size > 0 && size+next > maxBatchBytes) {
				break
			}
			size += next
			counts[l]++
		}
	}
	q.turn = q.turn.other()
	encoded := make([]byte, 0, size)
	now := time.Now()
	for l, count := range counts {
		for _, c := range q.waiting[l][:count] {
			left := c.deadline.Sub(now)
			if left <= 0 {
				c.finish(nil, newError(codes.DeadlineExceeded, "", "the call was not sent in time", nil))
				continue
			}
			q.lastID++
			c.id, c.stream = q.lastID, s
			s.pending[c.id] = c
			encoded = appendRequest(encoded, c, millis(left))
		}
		q.waiting[l] = slices.Delete(q.waiting[l], 0, count)
	}
	if q.length() > 0 {
		q.signal()
	}
	if len(encoded) == 0 {
		return nil
	}
	// Protobuf sends unknown fields as they are, so the calls are not encoded a second time.
	batch := &storepb.BatchRequest{}
	batch.ProtoReflect().SetUnknown(encoded)
	return batch
}

// appendRequest appends c as an element of BatchRequest.requests.
func appendRequest(batch []byte, c *call, timeoutMillis uint32) []byte {
	head := make([]byte, 0, callOverhead)
	head = protowire.AppendVarint(protowire.AppendTag(head, idField, protowire.VarintType), c.id)
	head = protowire.AppendVarint(protowire.AppendTag(head, timeoutField, protowire.VarintType), uint64(timeoutMillis))
	batch = protowire.AppendTag(batch, requestsField, protowire.BytesType)
	batch = protowire.AppendVarint(batch, uint64(len(head)+len(c.body)))
	return append(append(batch, head...), c.body...)
}

// answer finishes the pending calls that have responses. Withdrawn calls are skipped.
func (q *queue) answer(s *stream, responses []*storepb.Response) {
	s.answered = s.answered[:0]
	q.mu.Lock()
	for _, response := range responses {
		if c, ok := s.pending[response.Id]; ok {
			delete(s.pending, response.Id)
			c.response = response
			s.answered = append(s.answered, c)
		}
	}
	q.mu.Unlock()
	// The goroutines are woken outside the mutex, because they need it for their next calls.
	q.waking.Add(int32(len(s.answered)))
	for _, c := range s.answered {
		c.finish(c.response, nil)
	}
}

func (q *queue) hasPending(s *stream) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(s.pending) > 0
}

// mostMoves returns the highest number of frozen routers that a pending call has left.
func (q *queue) mostMoves(s *stream) (moves int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, c := range s.pending {
		moves = max(moves, c.moves)
	}
	return moves
}

// end fails the pending calls of a stream that has ended.
func (q *queue) end(s *stream, failure *Error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	s.ended = true
	for _, c := range s.pending {
		c.finish(nil, failure)
	}
	clear(s.pending)
}

// reject fails the waiting calls.
func (q *queue) reject(failure *Error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, c := range slices.Concat(q.waiting[:]...) {
		c.finish(nil, failure)
	}
	clear(q.waiting[:])
}

// close fails the waiting calls and all later ones.
func (q *queue) close() {
	q.mu.Lock()
	q.closed = true
	q.mu.Unlock()
	q.reject(closedError())
}
