package etalon

import (
	"context"
	"errors"
	"iter"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"etalon.dev/clients/go/storepb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
)

func keysOf(records iter.Seq2[Record, error]) (keys string, err error) {
	for record, err := range records {
		if err != nil {
			return keys, err
		}
		keys += record.Key
	}
	return keys, nil
}

// digitPage returns the record with this key, as a page of a scan of the keys "0" to "4".
func digitPage(digit int) *storepb.ScanResponse {
	page := &storepb.ScanResponse{Records: []*storepb.Record{{Key: []byte(strconv.Itoa(digit))}}}
	if digit < 4 {
		page.ResumeToken = []byte(strconv.Itoa(digit + 1))
	}
	return page
}

func TestScanResumesWithoutGapsOrRepeats(t *testing.T) {
	for limit, want := range map[uint64]string{0: "01234", 3: "012", 9: "01234"} {
		client := connect(t, &fakeRouter{scan: func(request *storepb.ScanRequest, stream storepb.Store_ScanServer) error {
			next, _ := strconv.Atoi(string(request.ResumeToken))
			if request.Space != "s" || (limit > 0 && request.Limit != limit-uint64(next)) {
				t.Errorf("limit %d: unexpected request %v", limit, request)
			}
			if err := stream.Send(digitPage(next)); err != nil {
				return err
			}
			return []error{status.Error(codes.Unavailable, ""), nil, statusWith(codes.Aborted, "SCAN_RESTARTED")}[next%3]
		}})
		if keys, err := keysOf(client.Scan(t.Context(), Range{Space: "s", Limit: limit})); keys != want || err != nil {
			t.Errorf("limit %d: got %q, %v", limit, keys, err)
		}
	}
}

func TestScanEndsWithItsError(t *testing.T) {
	client := connect(t, &fakeRouter{scan: func(*storepb.ScanRequest, storepb.Store_ScanServer) error {
		return statusWith(codes.NotFound, "UNKNOWN_SPACE")
	}})
	_, err := keysOf(client.Scan(t.Context(), Range{}))
	wantError(t, err, ErrUnknownSpace)
	_, err = keysOf(client.Scan(t.Context(), Range{ShardingKey: alice, Bucket: new(uint32)}))
	wantError(t, err, ErrInvalidArgument)
}

// stalling returns a router that sends one page and then reports when the scan is cancelled.
func stalling() (*fakeRouter, chan bool) {
	cancelled := make(chan bool, 100)
	return &fakeRouter{scan: func(_ *storepb.ScanRequest, stream storepb.Store_ScanServer) error {
		err := stream.Send(digitPage(0))
		<-stream.Context().Done()
		cancelled <- true
		return err
	}}, cancelled
}

func TestAStalledScanCanBeEnded(t *testing.T) {
	router, cancelled := stalling()
	client := connect(t, router)
	for range client.Scan(t.Context(), Range{}) {
		break
	}
	await(t, cancelled)

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var last error
	for _, last = range client.Scan(ctx, Range{}) {
		cancel()
	}
	wantError(t, last, context.Canceled)

	for _, last = range client.Scan(t.Context(), Range{}) {
		client.Close()
	}
	wantError(t, last, ErrClosed)
}

func TestTheDefaultTimeoutLimitsTimeWithoutProgress(t *testing.T) {
	const timeout = 500 * time.Millisecond
	consumed := make(chan bool, 1)
	client := connect(t, &fakeRouter{scan: func(_ *storepb.ScanRequest, stream storepb.Store_ScanServer) error {
		_ = stream.Send(digitPage(0))
		select {
		case <-consumed:
			_ = stream.Send(digitPage(1))
		case <-stream.Context().Done():
		}
		<-stream.Context().Done()
		return nil
	}}, WithDefaultTimeout(timeout))
	var keys string
	var last error
	for record, err := range client.Scan(t.Context(), Range{}) {
		if keys, last = keys+record.Key, err; record.Key == "0" {
			time.Sleep(timeout) // A slow application must not use up the timeout.
			consumed <- true
		}
	}
	if wantError(t, last, ErrDeadlineExceeded); keys != "01" {
		t.Errorf("got %q", keys)
	}
}

func TestMapCallResumesWithTheSameID(t *testing.T) {
	var first atomic.Pointer[storepb.RequestId]
	client := connect(t, &fakeRouter{mapCall: func(request *storepb.MapCallRequest, stream storepb.Store_MapCallServer) error {
		if first.CompareAndSwap(nil, request.RequestId) {
			result := &storepb.MapResult{Bucket: 3, Outcome: &storepb.MapResult_ResultJson{ResultJson: request.ArgsJson}}
			_ = stream.Send(&storepb.MapCallResponse{Results: []*storepb.MapResult{result}, ResumeToken: []byte("4")})
			return status.Error(codes.Unavailable, "")
		}
		if !proto.Equal(first.Load(), request.RequestId) || request.RequestId.TtlMillis != 600_000 || !request.Write ||
			string(request.ResumeToken) != "4" || !slices.Equal(request.Buckets, []uint32{3, 4}) {
			t.Errorf("unexpected request %v", request)
		}
		failure := &storepb.MapResult_Error{Error: failWith(codes.FailedPrecondition, "FUNCTION_FAILED").GetError()}
		return stream.Send(&storepb.MapCallResponse{Results: []*storepb.MapResult{{Bucket: 4, Outcome: failure}}})
	}})
	var results []MapResult
	for result, err := range client.MapCall(t.Context(), "m.f", 7, Writing(), OnBuckets(3, 4)) {
		must(t, err)
		results = append(results, result)
	}
	var number int
	if len(results) != 2 || results[0].Decode(&number) != nil || number != 7 || results[1].Bucket != 4 {
		t.Fatalf("got %v", results)
	}
	wantError(t, results[1].Decode(&number), ErrFunctionFailed)
}

func TestAnInterruptedWritingMapCallHasAnUnknownOutcome(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	client := connect(t, &fakeRouter{mapCall: func(_ *storepb.MapCallRequest, stream storepb.Store_MapCallServer) error {
		cancel()
		<-stream.Context().Done()
		return nil
	}})
	var last error
	for _, last = range client.MapCall(ctx, "m.f", nil, Writing()) {
	}
	wantError(t, last, ErrOutcomeUnknown, context.Canceled)
}

func TestAFailedWritingMapCallIsInDoubtUnlessItWasInvalid(t *testing.T) {
	for code, want := range map[codes.Code]bool{
		codes.ResourceExhausted: true, codes.InvalidArgument: false, codes.OutOfRange: false, codes.Unimplemented: false,
	} {
		client := connect(t, &fakeRouter{mapCall: func(*storepb.MapCallRequest, storepb.Store_MapCallServer) error {
			return statusWith(code, "SCRIPTED")
		}})
		var last error
		for _, last = range client.MapCall(t.Context(), "m.f", nil, Writing()) {
		}
		if errors.Is(wantError(t, last), ErrOutcomeUnknown) != want {
			t.Errorf("%v: got %v", code, last)
		}
	}
}

func TestAReopenedWritingMapCallEndsBeforeItsIDExpires(t *testing.T) {
	deadlines := make(chan time.Time, 2)
	client := connect(t, &fakeRouter{mapCall: func(_ *storepb.MapCallRequest, stream storepb.Store_MapCallServer) error {
		deadline, _ := stream.Context().Deadline()
		if deadlines <- deadline; len(deadlines) == 1 {
			return statusWith(codes.ResourceExhausted, "OVERLOADED")
		}
		return stream.Send(&storepb.MapCallResponse{})
	}})
	for _, err := range client.MapCall(t.Context(), "m.f", nil, Writing()) {
		must(t, err)
	}
	first, second := await(t, deadlines), await(t, deadlines)
	if !first.IsZero() || second.IsZero() || time.Until(second) > maxTTL-ttlMargin {
		t.Errorf("got the deadlines %v and %v", first, second)
	}
}

func TestAMapCallDoesNotResumeWhenItsIDExpires(t *testing.T) {
	pages := pager[storepb.MapCallResponse]{retry: connect(t, &fakeRouter{}).newRetry(t.Context())}
	pages.retry.write(ShardingKey{}, nil)
	pages.retry.doubt = maybeApplied
	pages.retry.id.end = time.Now().Add(ttlMargin - time.Second)
	wantError(t, pages.run(), ErrOutcomeUnknown) // An attempt would call open, which is nil.
}
