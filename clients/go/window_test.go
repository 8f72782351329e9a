package etalon

import (
	"slices"
	"testing"
	"time"

	"etalon.dev/clients/go/storepb"
	"google.golang.org/grpc/codes"
)

func TestACallThatBacksOffHoldsNoSlot(t *testing.T) {
	router, streams := manual()
	client := connect(t, router, WithMaxInFlight(1), WithDefaultTimeout(time.Hour))
	putAsync(t.Context(), client, "stopped shard")
	stream := await(t, streams)
	request := stream.one(t)
	healthy := putAsync(t.Context(), client, "healthy shard")
	eventually(t, "the other call is sent", func() bool {
		stream.reply(t, request, failWith(codes.ResourceExhausted, "OVERLOADED"))
		request = stream.one(t)
		return string(request.GetPut().Key) == "healthy shard"
	})
	stream.reply(t, request, succeed(request))
	must(t, await(t, healthy))
}

func TestTheLanesTakeTurnsInTheWindow(t *testing.T) {
	w := window{limit: 1}
	w.enter(firstAttempts)
	w.cancel(w.enter(retries))
	tickets := []*ticket{w.enter(retries), w.enter(retries), w.enter(firstAttempts), w.enter(firstAttempts)}
	w.leave()
	for _, i := range []int{2, 0, 3, 1} {
		await(t, tickets[i].granted)
		w.cancel(tickets[i])
	}
	if w.used != 0 {
		t.Errorf("%d slots are in use", w.used)
	}
}

func TestTheLanesTakeTurnsInTheQueue(t *testing.T) {
	q, body := newQueue(), make([]byte, maxBatchBytes)
	for _, l := range []lane{retries, retries, firstAttempts, firstAttempts} {
		q.add(&call{body: body, lane: l, deadline: time.Now().Add(time.Hour)})
	}
	var order []lane
	for s := (&stream{pending: map[uint64]*call{}}); q.take(s) != nil; {
		order = append(order, s.pending[q.lastID].lane)
	}
	if !slices.Equal(order, []lane{firstAttempts, retries, firstAttempts, retries}) {
		t.Errorf("got %v", order)
	}
}

func TestTheDefaultWindowGrowsWithTheRouters(t *testing.T) {
	received := make(chan bool, 16*defaultWindow)
	address := serve(t, &fakeRouter{batch: answering(func(request *storepb.Request) *storepb.Response {
		if request.Call != nil {
			received <- true
		}
		return nil
	})})
	client := connectTo(t, slices.Repeat([]string{address}, 8))
	for range defaultWindow + 1 {
		putAsync(t.Context(), client, "k")
	}
	eventually(t, "all calls are in flight", func() bool { return len(received) > defaultWindow })
}
