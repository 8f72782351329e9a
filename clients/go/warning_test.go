package etalon

import (
	"bytes"
	"encoding/json"
	"log"
	"os"
	"runtime"
	"sync/atomic"
	"testing"

	"etalon.dev/clients/go/storepb"
)

// A warningCounter counts the log lines of one warning.
type warningCounter struct {
	atomic.Int32
	message string
}

func (c *warningCounter) Write(line []byte) (int, error) {
	if bytes.Contains(line, []byte(c.message)) {
		c.Add(1)
	}
	return len(line), nil
}

func countWarnings(t *testing.T, w *warning) *warningCounter {
	counter := &warningCounter{message: w.message}
	w.last.Store(nil)
	log.SetOutput(counter)
	t.Cleanup(func() { log.SetOutput(os.Stderr) })
	return counter
}

func (c *warningCounter) want(t *testing.T, lines int32) {
	t.Helper()
	if c.Load() != lines {
		t.Errorf("got %d warnings, want %d", c.Load(), lines)
	}
}

func TestOnlyAnImplicitScanOfEverythingWarns(t *testing.T) {
	warnings := countWarnings(t, &unscopedScan)
	client := connect(t, &fakeRouter{scan: func(_ *storepb.ScanRequest, stream storepb.Store_ScanServer) error {
		return stream.Send(digitPage(4))
	}})
	check := func(keys string, err error) {
		if keys != "4" || err != nil {
			t.Errorf("got %q, %v", keys, err)
		}
	}
	check(keysOf(client.ScanAll(t.Context(), Range{})))
	check(keysOf(client.Scan(t.Context(), Range{ShardingKey: Int(0)})))
	warnings.want(t, 0)
	for range 3 {
		check(keysOf(client.Scan(t.Context(), Range{})))
	}
	warnings.want(t, 1)
	_, err := keysOf(client.ScanAll(t.Context(), Range{ShardingKey: alice}))
	wantError(t, err, ErrInvalidArgument)
}

func TestAnEmptyOnBucketsWarnsAndSelectsAll(t *testing.T) {
	warnings := countWarnings(t, &emptyBuckets)
	client, _ := mapping(t, nil)
	if results, err := client.MapWrite(t.Context(), "m.f", nil, OnBuckets()); len(results) != 1 || err != nil {
		t.Errorf("got %v, %v", results, err)
	}
	warnings.want(t, 1)
}

func TestAnUnstartedWritingMapCallWarns(t *testing.T) {
	warnings := countWarnings(t, &unstartedMap)
	client, _ := mapping(t, nil)
	for range client.MapCall(t.Context(), "m.f", nil, Writing()) {
	}
	client.Close()
	warnings.want(t, 0)

	unstarted := client.MapCall(t.Context(), "m.f", nil, Writing())
	client.Close()
	warnings.want(t, 1)

	unstartedMap.last.Store(nil)
	runtime.KeepAlive(unstarted)
	eventually(t, "the dropped call is reported", func() bool {
		runtime.GC()
		return warnings.Load() == 2
	})
}

func TestOnlyARoundedNumberWarns(t *testing.T) {
	type inner struct {
		Extra any `json:"x,omitempty"`
	}
	type typed struct {
		inner
		ID   int64
		Real float64
	}
	const big = "1790000000123456789"
	for _, c := range []struct {
		text     string
		result   any
		warnings int32
	}{
		{"9007199254740993", new(any), 1},
		{"-1790000000123456800", new(any), 1},
		{"12345678901234567.89", new(any), 1},
		{`{"a": [1, {"id": ` + big + `}]}`, new(map[string]any), 1},
		{`{"7": ` + big + `}`, new(map[int]any), 1},
		{`[{"X": ` + big + `}]`, new([]*typed), 1},
		{`{"id": ` + big + `, "real": ` + big + `, "ignored": ` + big + `, "x": 1}`, new(typed), 0},
		{`[9007199254740992, 1152921504606846976, 0.30000000000000004, 0.10000000000000001, 19.900000000000000000, 1e300]`, new(any), 0},
		{`["` + big + `", null]`, new(any), 0},
		{big, new(json.RawMessage), 0},
		{big, Exact(new(any)), 0},
	} {
		t.Run(c.text, func(t *testing.T) {
			warnings := countWarnings(t, &roundedNumber)
			for range 2 {
				must(t, decodeResult([]byte(c.text), c.result))
			}
			warnings.want(t, c.warnings)
		})
	}
}

func TestExactKeepsNumbers(t *testing.T) {
	result := MapResult{JSON: json.RawMessage(`{"id": 1790000000123456789}`)}
	var exact, rounded map[string]any
	must(t, result.Decode(Exact(&exact)))
	must(t, result.Decode(&rounded))
	if exact["id"] != json.Number("1790000000123456789") || rounded["id"] != float64(1790000000123456789) {
		t.Errorf("got %v and %v", exact, rounded)
	}
	must(t, result.Decode(Exact(nil)))
	wantError(t, result.Decode(Exact(exact)))
	if must(t, decodeResult([]byte("null"), Exact(&exact))); exact != nil {
		t.Errorf("null left %v", exact)
	}
}
