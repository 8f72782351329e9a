package etalon

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"

	"etalon.dev/clients/go/storepb"
	"google.golang.org/protobuf/proto"
)

// A freezingPair is two routers. The one that gets the first call freezes until thaw is called.
type freezingPair struct {
	client *Client
	thaw   func()
	frozen atomic.Int32 // 1 or 2.
	calls  atomic.Int32 // Those that the frozen router has started.
	ids    chan *storepb.RequestId
}

func newFreezingPair(t *testing.T) *freezingPair {
	thawed, thaw := context.WithCancel(t.Context())
	p := &freezingPair{thaw: thaw, ids: make(chan *storepb.RequestId, 100)}
	start := func(number int32) string {
		enter := func(isCall bool) {
			if isCall && (p.frozen.CompareAndSwap(0, number) || p.frozen.Load() == number) {
				p.calls.Add(1)
			}
			if p.frozen.Load() == number {
				<-thawed.Done()
			}
		}
		return serve(t, &fakeRouter{
			batch: answering(func(request *storepb.Request) *storepb.Response {
				if put := request.GetPut(); put != nil {
					p.ids <- put.RequestId
				}
				enter(request.Call != nil)
				return succeed(request)
			}),
			batchGet: func(*storepb.BatchGetRequest) (*storepb.BatchGetResponse, error) {
				enter(true)
				return &storepb.BatchGetResponse{}, nil
			},
			scan: func(request *storepb.ScanRequest, stream storepb.Store_ScanServer) error {
				if len(request.ResumeToken) == 0 {
					_ = stream.Send(digitPage(3))
				}
				enter(true)
				return stream.Send(digitPage(4))
			},
		})
	}
	p.client = connectTo(t, []string{start(1), start(2)})
	return p
}

func TestAWriteLeavesAFrozenRouterWithItsID(t *testing.T) {
	t.Parallel()
	p := newFreezingPair(t)
	must(t, await(t, putAsync(t.Context(), p.client, "k")))
	if first, second := await(t, p.ids), await(t, p.ids); !proto.Equal(first, second) {
		t.Errorf("%v was retried as %v", first, second)
	}
	get := func() {
		_, _, err := p.client.Get(t.Context(), alice, "s", "k")
		must(t, err)
	}
	for range 20 {
		get()
		_, err := p.client.BatchGet(t.Context(), nil)
		must(t, err)
	}
	if p.calls.Load() != 1 {
		t.Errorf("the frozen router got %d calls", p.calls.Load())
	}
	p.thaw()
	eventually(t, "the router gets calls again", func() bool {
		get()
		return p.calls.Load() > 1
	})
}

func TestOtherRPCsLeaveAFrozenRouter(t *testing.T) {
	t.Parallel()
	if keys, err := keysOf(newFreezingPair(t).client.ScanAll(t.Context(), Range{})); keys != "34" || err != nil {
		t.Errorf("got %q, %v", keys, err)
	}
	_, err := newFreezingPair(t).client.BatchGet(t.Context(), nil)
	must(t, err)
}

func TestADownloadCausesAHeartbeat(t *testing.T) {
	t.Parallel()
	router, streams := manual()
	router.batchGet = func(*storepb.BatchGetRequest) (*storepb.BatchGetResponse, error) {
		return &storepb.BatchGetResponse{Responses: []*storepb.GetResponse{{Value: make([]byte, 1<<20)}}}, nil
	}
	_, err := connect(t, router).BatchGet(t.Context(), nil)
	must(t, err)
	stream, batches := await(t, streams), make(chan *storepb.BatchRequest, 1)
	go func() {
		batch, _ := stream.Recv()
		batches <- batch
	}()
	if batch := await(t, batches); !slices.ContainsFunc(batch.GetRequests(), func(r *storepb.Request) bool { return r.Call == nil }) {
		t.Errorf("got %v", batch)
	}
}
