package etalon

import (
	"context"
	"testing"
	"time"

	"etalon.dev/clients/go/storepb"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"
)

// mapping returns a client whose map streams each get one page of one result and then a status. A
// stream that ends with OK asks for a renewal, unless it is the last.
func mapping(t *testing.T, ends ...error) (*Client, chan *storepb.MapCallRequest) {
	requests := make(chan *storepb.MapCallRequest, 100)
	return connect(t, &fakeRouter{mapCall: func(request *storepb.MapCallRequest, stream storepb.Store_MapCallServer) error {
		requests <- request
		time.Sleep(2 * time.Millisecond) // A new expiry must differ from the previous one.
		index := len(request.ResumeToken)
		page := &storepb.MapCallResponse{Results: []*storepb.MapResult{{Bucket: uint32(index)}}}
		if ends[index] != nil || index < len(ends)-1 {
			page.ResumeToken, page.Renew = make([]byte, index+1), ends[index] == nil
		}
		_ = stream.Send(page)
		return ends[index]
	}}), requests
}

func TestAMapWriteIsRenewableUntilAStreamFails(t *testing.T) {
	client, requests := mapping(t, nil, statusWith(codes.Unavailable, ""), nil, nil)
	if results, err := client.MapWrite(t.Context(), "m.f", nil); len(results) != 4 || err != nil {
		t.Fatalf("got %v, %v", results, err)
	}
	first, renewed := await(t, requests), await(t, requests)
	if !first.Write || !first.Renewable || !renewed.Renewable || renewed.RequestId.Client != first.RequestId.Client ||
		renewed.RequestId.ExpiresAtMillis <= first.RequestId.ExpiresAtMillis {
		t.Errorf("%v was renewed as %v", first, renewed)
	}
	for range 2 {
		if resumed := await(t, requests); resumed.Renewable || !proto.Equal(resumed.RequestId, renewed.RequestId) {
			t.Errorf("%v was resumed as %v", renewed, resumed)
		}
	}
}

func TestARenewedIDCannotRepeatTheCall(t *testing.T) {
	for _, id := range []RequestID{{}, bareID()} {
		client, requests := mapping(t, nil, statusWith(codes.ResourceExhausted, "DISK_FULL"))
		results, err := client.MapWrite(t.Context(), "m.f", nil, WithRequestID(id))
		reported := wantError(t, err, ErrOutcomeUnknown).RequestID
		for _, again := range []RequestID{reported, {Client: reported.Client, Sequence: reported.Sequence}} {
			_, err = client.MapWrite(t.Context(), "m.f", nil, WithRequestID(again))
			wantError(t, err, ErrOutcomeUnknown)
		}
		if len(results) != 2 || len(requests) != 2 || reported.ExpiresAt.IsZero() || reported.ExpiresAt.After(time.Now()) {
			t.Errorf("got %v and the ID %v from %d streams", results, reported, len(requests))
		}
	}
}

func TestAnExpiryThatTheApplicationKnowsIsNotRenewable(t *testing.T) {
	client, requests := mapping(t, nil)
	_, err := client.MapWrite(t.Context(), "m.f", nil, WithRequestID(client.NewRequestID(0)))
	if must(t, err); await(t, requests).Renewable {
		t.Error("the call was renewable")
	}
}

func TestOnlyACallThatMayOutlastItsIDIsRenewable(t *testing.T) {
	client, requests := mapping(t, nil)
	for timeout, want := range map[time.Duration]bool{200 * time.Second: false, 700 * time.Second: true} {
		ctx, cancel := context.WithTimeout(t.Context(), timeout)
		_, err := client.MapWrite(ctx, "m.f", nil, WithRequestID(client.randomID(300*time.Second)))
		cancel()
		if must(t, err); await(t, requests).Renewable != want {
			t.Errorf("with a timeout of %v, renewable is not %v", timeout, want)
		}
	}
}

func TestTheLastResponseIsNeverRenewed(t *testing.T) {
	client := connect(t, &fakeRouter{mapCall: func(_ *storepb.MapCallRequest, stream storepb.Store_MapCallServer) error {
		return stream.Send(&storepb.MapCallResponse{Results: []*storepb.MapResult{{}}, Renew: true})
	}})
	if results, err := client.MapWrite(t.Context(), "m.f", nil); len(results) != 1 || err != nil {
		t.Errorf("got %d results, %v", len(results), err)
	}
}

func TestAnEmptySelectionRunsNothing(t *testing.T) {
	client, requests := mapping(t, nil)
	for result, err := range client.MapCall(t.Context(), "m.f", nil, OnlyBuckets()) {
		t.Errorf("got %v, %v", result, err)
	}
	if results, err := client.MapWrite(t.Context(), "m.f", nil, OnlyBuckets()); len(results)+len(requests) != 0 || err != nil {
		t.Errorf("got %v, %v from %d streams", results, err, len(requests))
	}
}
