// Conformance adapts the Go client to the suite in clients/conformance. It reads one JSON request per
// line, runs the requests concurrently, and writes one line for each.
//
//	conformance ADDRESS[,ADDRESS...]
//
// With ETALON_SECRET_DIR it connects with that Secret, and the addresses may be empty.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"log"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	etalon "etalon.dev/clients/go"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/encoding/protojson"
)

type input struct {
	ID            json.RawMessage `json:"id"`
	Op            string          `json:"op"`
	Request       json.RawMessage `json:"request"`
	TimeoutMillis *int64          `json:"timeout_ms"`
	RequestIDText *string         `json:"request_id_text"`
	NoBuckets     bool            `json:"no_buckets"`
	Events        int             `json:"events"`
}

type output struct {
	ID       json.RawMessage `json:"id"`
	Response json.RawMessage `json:"response,omitempty"`
	Error    *failure        `json:"error,omitempty"`
}

type failure struct {
	Type      string            `json:"type"`
	Code      uint32            `json:"code"`
	Reason    string            `json:"reason"`
	Message   string            `json:"message"`
	Metadata  map[string]string `json:"metadata"`
	RequestID string            `json:"request_id,omitempty"`
}

var typeNames = map[error]string{
	etalon.ErrKeyExists:        "KeyExists",
	etalon.ErrKeyNotFound:      "KeyNotFound",
	etalon.ErrConditionFailed:  "ConditionFailed",
	etalon.ErrFunctionFailed:   "FunctionFailed",
	etalon.ErrFunctionLimit:    "FunctionLimit",
	etalon.ErrUnknownFunction:  "UnknownFunction",
	etalon.ErrUnknownSpace:     "UnknownSpace",
	etalon.ErrNotANumber:       "NotANumber",
	etalon.ErrCounterOverflow:  "CounterOverflow",
	etalon.ErrTooLarge:         "TooLarge",
	etalon.ErrInvalidArgument:  "InvalidArgument",
	etalon.ErrUnauthenticated:  "Unauthenticated",
	etalon.ErrPermissionDenied: "PermissionDenied",
	etalon.ErrDeadlineExceeded: "DeadlineExceeded",
	etalon.ErrOutcomeUnknown:   "OutcomeUnknown",
	etalon.ErrCursorExpired:    "CursorExpired",
	etalon.ErrHistoryChanged:   "HistoryChanged",
	etalon.ErrChangesDisabled:  "ChangesDisabled",
}

func failureOf(err error) *failure {
	var e *etalon.Error
	if !errors.As(err, &e) {
		return &failure{Type: "Error", Code: uint32(codes.Unknown), Message: err.Error()}
	}
	f := &failure{Type: "Error", Code: uint32(e.Code), Reason: e.Reason, Message: e.Message, Metadata: map[string]string{}}
	for kind, name := range typeNames {
		if errors.Is(err, kind) {
			f.Type = name
		}
	}
	if errors.Is(err, etalon.ErrConditionFailed) {
		f.Metadata["condition"] = strconv.Itoa(e.Condition)
	}
	if errors.Is(err, etalon.ErrOutcomeUnknown) {
		f.RequestID = e.RequestID.String()
	}
	if e.FunctionCode != "" {
		f.Metadata["code"] = e.FunctionCode
	}
	if e.Traceback != "" {
		f.Metadata["traceback"] = e.Traceback
	}
	return f
}

func answer(client *etalon.Client, in input) output {
	ctx := context.Background()
	if in.TimeoutMillis != nil {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Duration(*in.TimeoutMillis)*time.Millisecond)
		defer cancel()
	}
	run, ok := operations[in.Op]
	if !ok {
		return output{ID: in.ID, Error: failureOf(errors.New("unknown op " + in.Op))}
	}
	caller := caller{Client: client, noBuckets: in.NoBuckets, events: in.Events}
	if in.RequestIDText != nil {
		var err error
		if caller.id, err = etalon.ParseRequestID(*in.RequestIDText); err != nil {
			return output{ID: in.ID, Error: failureOf(err)}
		}
	}
	response, err := run(ctx, caller, in.Request)
	var text []byte
	if err == nil {
		text, err = protojson.Marshal(response)
	}
	if err != nil {
		return output{ID: in.ID, Error: failureOf(err)}
	}
	return output{ID: in.ID, Response: text}
}

func main() {
	log.SetFlags(0)
	if len(os.Args) != 2 {
		log.Fatal("usage: conformance ADDRESS[,ADDRESS...]")
	}
	var options []etalon.Option
	if directory := os.Getenv("ETALON_SECRET_DIR"); directory != "" {
		options = append(options, etalon.WithSecret(directory))
	}
	client, err := etalon.Connect(strings.FieldsFunc(os.Args[1], func(r rune) bool { return r == ',' }), options...)
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()

	var running sync.WaitGroup
	defer running.Wait()
	var writing sync.Mutex
	decoder, encoder := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for {
		var in input
		if err := decoder.Decode(&in); err == io.EOF {
			return
		} else if err != nil {
			log.Fatalf("cannot read a request: %v", err)
		}
		running.Go(func() {
			out := answer(client, in)
			writing.Lock()
			defer writing.Unlock()
			if err := encoder.Encode(out); err != nil {
				log.Fatalf("cannot write a response: %v", err)
			}
		})
	}
}
