package etalon

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"reflect"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"etalon.dev/clients/go/storepb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
)

// A watchStream is a Watch stream that the test drives itself.
type watchStream struct {
	storepb.Store_WatchServer
	request *storepb.WatchRequest
	end     chan error
}

func watched() (*fakeRouter, chan watchStream) {
	streams := make(chan watchStream, 1000)
	return &fakeRouter{watch: func(request *storepb.WatchRequest, stream storepb.Store_WatchServer) error {
		end := make(chan error, 1)
		streams <- watchStream{stream, request, end}
		select {
		case err := <-end:
			return err
		case <-stream.Context().Done():
			return nil
		}
	}}, streams
}

type watchElement struct {
	ChangeBatch
	err error
}

// A watchReader asks for a batch only when the test does.
type watchReader struct {
	next     chan struct{}
	elements chan watchElement
}

func readWatch(t *testing.T, batches iter.Seq2[ChangeBatch, error]) watchReader {
	r := watchReader{make(chan struct{}, 1), make(chan watchElement, 1)}
	go func() {
		for batch, err := range batches {
			r.elements <- watchElement{batch, err}
			select {
			case _, more := <-r.next:
				if !more {
					return
				}
			case <-t.Context().Done():
				return
			}
		}
	}()
	return r
}

// pass sends a response with this token, checks that the application receives it, and asks for the next.
func (r watchReader) pass(t *testing.T, stream watchStream, token string) {
	t.Helper()
	must(t, stream.Send(&storepb.WatchResponse{ResumeToken: []byte(token)}))
	if got := await(t, r.elements); got.err != nil || got.Outage != nil || string(got.Token) != token {
		t.Fatalf("got %+v, want the token %s", got, token)
	}
	r.next <- struct{}{}
}

func resumed(t *testing.T, streams chan watchStream, token string) watchStream {
	t.Helper()
	stream := await(t, streams)
	if string(stream.request.ResumeToken) != token {
		t.Fatalf("resumed from %q, want %q", stream.request.ResumeToken, token)
	}
	return stream
}

func putEvent(key ShardingKey, value []byte) *storepb.ChangeEvent {
	change := &storepb.RecordChange{Space: "orders", Key: []byte("order-12345678"), Action: &storepb.RecordChange_Put{Put: value}}
	return &storepb.ChangeEvent{ShardingKeys: []*storepb.ShardingKey{key.proto()}, Changes: []*storepb.RecordChange{change}, TimeMillis: 1000}
}

func TestWatchRequestAndBatch(t *testing.T) {
	router, streams := watched()
	reader := readWatch(t, connect(t, router).Watch(t.Context(), Feed{Spaces: []string{"s"}, Part: 1, Parts: 3, Resume: []byte("0"), Consumer: "index"}))
	stream := await(t, streams)
	if want := (&storepb.WatchRequest{Spaces: []string{"s"}, Part: 1, Parts: 3, ResumeToken: []byte("0"), Consumer: "index"}); !proto.Equal(stream.request, want) {
		t.Fatalf("got %v, want %v", stream.request, want)
	}
	large := make([]byte, 10<<20)
	event := &storepb.ChangeEvent{TimeMillis: 1000, ShardingKeys: []*storepb.ShardingKey{alice.proto(), RoutingValue(0).proto()}, Changes: []*storepb.RecordChange{
		{Space: "s", Key: []byte("k"), Action: &storepb.RecordChange_Put{Put: []byte("v")}, ExpiresAtMillis: 2000, RemovesKeyless: RoutingValue(0).proto()},
		{ShardingKeyIndex: 1, Space: "s", Key: []byte("d"), Action: &storepb.RecordChange_Delete{Delete: true}},
		{Space: "s", Action: &storepb.RecordChange_DeleteRange{DeleteRange: &storepb.KeyRange{Start: []byte("b"), End: []byte("c")}}},
		{Space: "s", Key: []byte("e"), Action: &storepb.RecordChange_Expired{Expired: true}},
	}}
	must(t, stream.Send(&storepb.WatchResponse{Events: []*storepb.ChangeEvent{event, putEvent(Int(7), large)}, ResumeToken: []byte("1"),
		UnavailableShards: []string{"shard-1"}, DroppedSpaces: []string{"old"}}))
	want := ChangeBatch{Token: []byte("1"), UnavailableShards: []string{"shard-1"}, DroppedSpaces: []string{"old"}, Events: []ChangeEvent{
		{Time: time.UnixMilli(1000), Changes: []Change{
			{Kind: ChangePut, Entry: Entry{Record{alice, "s", "k", []byte("v")}, time.UnixMilli(2000)}, RemovesKeyless: RoutingValue(0)},
			{Kind: ChangeDelete, Record: Record{RoutingValue(0), "s", "d", nil}},
			{Kind: ChangeDeleteRange, Record: Record{alice, "s", "", nil}, Start: "b", End: "c"},
			{Kind: ChangeExpired, Record: Record{alice, "s", "e", nil}},
		}},
		{Time: time.UnixMilli(1000), Changes: []Change{{Kind: ChangePut, Record: Record{Int(7), "orders", "order-12345678", large}}}},
	}}
	if got := await(t, reader.elements); !reflect.DeepEqual(got, watchElement{want, nil}) {
		t.Fatalf("got %.20v", got)
	}
	close(reader.next)
	eventually(t, "leaving the loop ends the stream", func() bool { return stream.Context().Err() != nil })
}

func TestWatchRejectsChangesThatItCannotRead(t *testing.T) {
	router, streams := watched()
	client := connect(t, router)
	for _, change := range []*storepb.RecordChange{{}, {ShardingKeyIndex: 1, Action: &storepb.RecordChange_Delete{Delete: true}}} {
		reader, event := readWatch(t, client.Watch(t.Context(), Feed{})), putEvent(alice, nil)
		event.Changes[0] = change
		must(t, await(t, streams).Send(&storepb.WatchResponse{Events: []*storepb.ChangeEvent{event}}))
		if err := await(t, reader.elements).err; wantError(t, err).Message != errUnknownChange.Message {
			t.Fatal(err)
		}
	}
}

func TestWatchResumesFromTheLastToken(t *testing.T) {
	router, streams := watched()
	reader := readWatch(t, connect(t, router).Watch(t.Context(), Feed{}))
	token := ""
	for i, err := range []error{status.Error(codes.Unavailable, ""), statusWith(codes.ResourceExhausted, "OVERLOADED"), status.Error(codes.ResourceExhausted, ""), nil} {
		stream := resumed(t, streams, token)
		token = fmt.Sprint(i)
		reader.pass(t, stream, token)
		stream.end <- err
	}
	resumed(t, streams, token)
}

func TestWatchFinalErrors(t *testing.T) {
	router, streams := watched()
	client := connect(t, router)
	for err, kind := range map[error]error{
		statusWith(codes.FailedPrecondition, "CURSOR_EXPIRED"):   ErrCursorExpired,
		statusWith(codes.FailedPrecondition, "HISTORY_CHANGED"):  ErrHistoryChanged,
		statusWith(codes.FailedPrecondition, "CHANGES_DISABLED"): ErrChangesDisabled,
		statusWith(codes.NotFound, "UNKNOWN_SPACE"):              ErrUnknownSpace,
		statusWith(codes.InvalidArgument, "MALFORMED"):           ErrInvalidArgument,
		status.Error(codes.PermissionDenied, ""):                 ErrPermissionDenied,
		status.Error(codes.Unimplemented, ""):                    nil,
	} {
		reader, stream := readWatch(t, client.Watch(t.Context(), Feed{})), resumed(t, streams, "")
		reader.pass(t, stream, "1")
		stream.end <- err
		if got := wantError(t, await(t, reader.elements).err); got.kind != kind || got.Code != status.Code(err) {
			t.Fatalf("got %v for %v", got, err)
		}
	}
}

func TestOnlyTheFirstBatchOfAWatchHasATimeout(t *testing.T) {
	router, streams := watched()
	address, server := serveOn(t, "127.0.0.1:0", router)
	impatient := connectTo(t, []string{serve(t, &fakeRouter{watch: func(*storepb.WatchRequest, storepb.Store_WatchServer) error {
		return status.Error(codes.Unavailable, "")
	}})}, WithDefaultTimeout(50*time.Millisecond))
	wantError(t, await(t, readWatch(t, impatient.Watch(t.Context(), Feed{Resume: []byte("1")})).elements).err, ErrDeadlineExceeded)

	client := connectTo(t, []string{address})
	client.watchLimits.outage = 20 * time.Millisecond
	reader := readWatch(t, client.Watch(t.Context(), Feed{}))
	reader.pass(t, resumed(t, streams, ""), "1")
	server.Stop()
	for range 2 {
		if got := await(t, reader.elements); got.err != nil || got.Outage == nil || string(got.Token) != "1" {
			t.Fatalf("got %+v, want an outage", got)
		}
		reader.next <- struct{}{}
	}
	serveOn(t, address, &fakeRouter{watch: func(request *storepb.WatchRequest, stream storepb.Store_WatchServer) error {
		return stream.Send(&storepb.WatchResponse{ResumeToken: append(request.ResumeToken, '2')})
	}})
	got := await(t, reader.elements)
	for ; got.Outage != nil; got = await(t, reader.elements) {
		reader.next <- struct{}{}
	}
	if string(got.Token) != "12" {
		t.Fatalf("got %+v", got)
	}
}

func TestWatchCountsSilenceOnlyWhileTheApplicationWaits(t *testing.T) {
	router, streams := watched()
	client := connect(t, router)
	client.watchLimits.silence = 500 * time.Millisecond
	reader, stream := readWatch(t, client.Watch(t.Context(), Feed{})), resumed(t, streams, "")
	must(t, stream.Send(&storepb.WatchResponse{ResumeToken: []byte("1")}))
	await(t, reader.elements)
	// The application is busy until a later watch has reached the limit.
	later := readWatch(t, client.Watch(t.Context(), Feed{}))
	later.pass(t, resumed(t, streams, ""), "later")
	if got := await(t, later.elements); got.Outage == nil {
		t.Fatalf("got %+v, want an outage", got)
	}
	reader.next <- struct{}{}
	reader.pass(t, stream, "2")
	if got := await(t, reader.elements); got.Outage == nil {
		t.Fatalf("got %+v, want an outage", got)
	}
	reader.next <- struct{}{}
	resumed(t, streams, "2")
}

func TestWatchConfirmsWhenTheLoopContinues(t *testing.T) {
	router, streams := watched()
	confirmed := make(chan *storepb.WatchRequest, 10)
	router.confirmWatch = func(ctx context.Context, request *storepb.WatchRequest) error {
		if _, ok := ctx.Deadline(); ok {
			confirmed <- request
		}
		return statusWith(codes.FailedPrecondition, "CURSOR_EXPIRED")
	}
	reader, stream := readWatch(t, connect(t, router).Watch(t.Context(), Feed{Consumer: "index"})), resumed(t, streams, "")
	must(t, stream.Send(&storepb.WatchResponse{ResumeToken: []byte("1"), Confirm: true}))
	await(t, reader.elements)
	reader.next <- struct{}{}
	if got := await(t, confirmed); !proto.Equal(got, &storepb.WatchRequest{Consumer: "index", ResumeToken: []byte("1")}) {
		t.Fatalf("confirmed %v", got)
	}
	reader.pass(t, stream, "2")
	must(t, stream.Send(&storepb.WatchResponse{ResumeToken: []byte("3"), Confirm: true}))
	await(t, reader.elements)
	close(reader.next)
	eventually(t, "the stream ends", func() bool { return stream.Context().Err() != nil })
	if len(confirmed) > 0 {
		t.Fatalf("confirmed %v", <-confirmed)
	}
}

func TestWatchEndsWithItsContextOrClient(t *testing.T) {
	router, streams := watched()
	client := connect(t, router)
	ctx, cancel := context.WithCancel(t.Context())
	for _, end := range []struct {
		ctx  context.Context
		do   func()
		want error
	}{{ctx, cancel, context.Canceled}, {t.Context(), func() { client.Close() }, ErrClosed}} {
		reader := readWatch(t, client.Watch(end.ctx, Feed{}))
		reader.pass(t, resumed(t, streams, ""), "1")
		end.do()
		wantError(t, await(t, reader.elements).err, end.want)
	}
}

func TestThousandWatchersOfSingleKeys(t *testing.T) {
	router, streams := watched()
	client := connect(t, router)
	var done sync.WaitGroup
	var received atomic.Int32
	for i := range int64(1000) {
		done.Go(func() {
			for batch, err := range client.Watch(t.Context(), Feed{ShardingKey: Int(i)}) {
				if err == nil && batch.Events[0].Changes[0].ShardingKey == Int(i) {
					received.Add(1)
				}
				return
			}
		})
	}
	eventually(t, "all streams are open", func() bool { return len(streams) == 1000 })
	client.routers.mu.Lock()
	busy := client.routers.all[0].busy()
	client.routers.mu.Unlock()
	for range 1000 {
		stream := <-streams
		must(t, stream.Send(&storepb.WatchResponse{Events: []*storepb.ChangeEvent{putEvent(shardingKeyOf(stream.request.ShardingKey), nil)}}))
	}
	done.Wait()
	if received.Load() != 1000 || busy {
		t.Fatalf("%d watchers received their event; idle watchers cause probes: %v", received.Load(), busy)
	}
}

// BenchmarkWatchDecoding reports the time for each event with a value of 100 bytes.
func BenchmarkWatchDecoding(b *testing.B) {
	page := &storepb.WatchResponse{}
	for range 5000 {
		page.Events = append(page.Events, putEvent(alice, make([]byte, 100)))
	}
	data, err := proto.Marshal(page)
	for i := 0; i < b.N; i += len(page.Events) {
		response := &storepb.WatchResponse{}
		if err = errors.Join(err, proto.Unmarshal(data, response)); err != nil {
			b.Fatal(err)
		}
		batchOf(response)
	}
}
