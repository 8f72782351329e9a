package etalon

import (
	"context"
	"iter"

	"etalon.dev/clients/go/storepb"
	"google.golang.org/grpc"
)

// A Range selects the records of a scan. [WithPrefix], [Reverse] and [KeysOnly] refine it.
type Range struct {
	ShardingKey ShardingKey // Only this sharding key's records, sorted by key within each space.
	Bucket      *uint32     // Only this bucket's records. Excludes ShardingKey.
	Space       string      // Only this space.
	Start, End  string      // Only keys in [Start, End), where "" is no bound. Requires ShardingKey and Space.
	Limit       uint64      // At most this many records. 0 means no limit.
}

// A Record is an element of a scan.
type Record struct {
	ShardingKey ShardingKey
	Space, Key  string
	Value       []byte
}

// Scan iterates over the records of a sharding key or a bucket. It continues without gaps or repeats
// when a router or a leader fails and when buckets move. It is not a snapshot: pages are read at
// different times.
//
// An error is the last element. Leaving the loop cancels the scan, and each loop starts a new one.
//
// With neither a sharding key nor a bucket, Scan logs a warning and acts as [Client.ScanAll].
func (c *Client) Scan(ctx context.Context, scope Range, options ...CallOption) iter.Seq2[Record, error] {
	if scope.wholeCollection() {
		unscopedScan.log("space", scope.Space)
	}
	return recordsOf(c.scan(ctx, scope, options))
}

// ScanAll is [Client.Scan] for the whole collection. The range may have only a space and a limit.
func (c *Client) ScanAll(ctx context.Context, scope Range, options ...CallOption) iter.Seq2[Record, error] {
	return recordsOf(c.ScanAllEntries(ctx, scope, options...))
}

// ScanEntries is [Client.Scan] with the records' expiries. It needs a sharding key or a bucket.
func (c *Client) ScanEntries(ctx context.Context, scope Range, options ...CallOption) iter.Seq2[Entry, error] {
	if scope.wholeCollection() {
		return failedScan(invalidArgument("ScanEntries needs a sharding key or a bucket: ScanAllEntries reads the whole collection"))
	}
	return c.scan(ctx, scope, options)
}

// ScanAllEntries is [Client.ScanAll] with the records' expiries.
func (c *Client) ScanAllEntries(ctx context.Context, scope Range, options ...CallOption) iter.Seq2[Entry, error] {
	if !scope.wholeCollection() {
		return failedScan(invalidArgument("ScanAll takes no sharding key or bucket: use Scan"))
	}
	return c.scan(ctx, scope, options)
}

func failedScan(err error) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) { yield(Entry{}, err) }
}

func recordsOf(entries iter.Seq2[Entry, error]) iter.Seq2[Record, error] {
	return func(yield func(Record, error) bool) {
		entries(func(entry Entry, err error) bool { return yield(entry.Record, err) })
	}
}

func (c *Client) scan(ctx context.Context, scope Range, options []CallOption) iter.Seq2[Entry, error] {
	collected := collect(options)
	if invalid := collected.check(scanOptions); invalid != nil {
		return failedScan(invalid)
	}
	run := c.scanStream
	if collected.prefix != "" || collected.reverse || collected.keysOnly {
		run = c.scanPages
	}
	return func(yield func(Entry, error) bool) {
		if err := run(ctx, scope, collected, func(entry Entry) bool { return yield(entry, nil) }); err != nil {
			yield(Entry{}, err)
		}
	}
}

// scanStream passes each record to accept, until that returns false.
func (c *Client) scanStream(ctx context.Context, scope Range, options callOptions, accept func(Entry) bool) error {
	request, invalid := scope.request(options.read)
	if invalid != nil {
		return invalid
	}
	var count uint64
	pages := pager[storepb.ScanResponse]{retry: c.newRetry(ctx)}
	pages.open = func(ctx context.Context, store storepb.StoreClient, token []byte) (grpc.ServerStreamingClient[storepb.ScanResponse], error) {
		request.ResumeToken = token
		if scope.Limit > 0 {
			request.Limit = scope.Limit - count
		}
		return store.Scan(ctx, request)
	}
	pages.consume = func(page *storepb.ScanResponse) ([]byte, step) {
		for _, record := range page.Records {
			if !accept(entryOf(Record{shardingKeyOf(record.ShardingKey), record.Space, string(record.Key), record.Value}, record.ExpiresAtMillis)) {
				return nil, stop
			}
			if count++; count == scope.Limit {
				return nil, readOn
			}
		}
		return page.ResumeToken, readOn
	}
	return pages.run()
}

func (r Range) wholeCollection() bool { return r.ShardingKey.kind == noKey && r.Bucket == nil }

func (r Range) request(read *storepb.ReadOptions) (*storepb.ScanRequest, *Error) {
	request := &storepb.ScanRequest{Space: r.Space, Start: []byte(r.Start), End: []byte(r.End), Read: read}
	switch key := r.ShardingKey.proto(); {
	case key != nil && r.Bucket != nil:
		return nil, invalidArgument("a scan takes a sharding key or a bucket, not both")
	case key != nil:
		request.Scope = &storepb.ScanRequest_ShardingKey{ShardingKey: key}
	case r.Bucket != nil:
		request.Scope = &storepb.ScanRequest_Bucket{Bucket: *r.Bucket}
	}
	_, err := encode(nil, request)
	return request, err
}
