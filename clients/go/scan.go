package etalon

import (
	"context"
	"encoding/json"
	"iter"

	"etalon.dev/clients/go/storepb"
	"google.golang.org/grpc"
)

// A Range selects the records of [Client.Scan]. The zero value is the whole collection.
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

// Scan iterates over records. It continues without gaps or repeats when a router or a leader fails and
// when buckets move. It is not a snapshot: pages are read at different times.
//
// An error is the last element. Leaving the loop cancels the scan, and each loop starts a new one.
func (c *Client) Scan(ctx context.Context, scope Range, options ...CallOption) iter.Seq2[Record, error] {
	return func(yield func(Record, error) bool) {
		request, err := scope.request(collect(options).read)
		if err != nil {
			yield(Record{}, err)
			return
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
		pages.consume = func(page *storepb.ScanResponse) ([]byte, bool) {
			for _, record := range page.Records {
				if !yield(Record{shardingKeyOf(record.ShardingKey), record.Space, string(record.Key), record.Value}, nil) {
					return nil, true
				}
				if count++; count == scope.Limit {
					return nil, false
				}
			}
			return page.ResumeToken, false
		}
		if err := pages.run(); err != nil {
			yield(Record{}, err)
		}
	}
}

func (r Range) request(read *storepb.ReadOptions) (*storepb.ScanRequest, error) {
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

// A MapResult is the outcome of a map call on one bucket. A bucket that resharding has divided has one
// result for each part.
type MapResult struct {
	Bucket uint32          // The bucket number at that level.
	Level  uint32          // How often the bucket has been halved.
	JSON   json.RawMessage // The function's result, if Err is nil.
	Err    error           // Why the function failed on this bucket.
}

// Decode returns Err if the function failed, and otherwise decodes its result with encoding/json.
func (r MapResult) Decode(result any) error {
	if r.Err != nil {
		return r.Err
	}
	return decodeResult(r.JSON, result)
}

// MapCall runs a stored function once on each bucket and iterates over the results. It encodes args,
// which may be nil, with encoding/json. A read-write function requires the option [Writing].
//
// A function's error is part of its bucket's result. An error of the whole call is the last element.
// Leaving the loop cancels the call for the remaining buckets, and each loop starts a new call.
func (c *Client) MapCall(ctx context.Context, function string, args any, options ...CallOption) iter.Seq2[MapResult, error] {
	return func(yield func(MapResult, error) bool) {
		argsJSON, err := encodeArgs(args)
		if err != nil {
			yield(MapResult{}, err)
			return
		}
		collected := collect(options)
		request := &storepb.MapCallRequest{Function: function, ArgsJson: argsJSON, Buckets: collected.buckets, Write: collected.write}
		pages := pager[storepb.MapCallResponse]{retry: c.newRetry(ctx)}
		if collected.write {
			if _, bounded := ctx.Deadline(); !bounded {
				pages.retry.id.TTL = maxTTL // The call continues for as long as it makes progress.
			}
			request.RequestId = pages.retry.identify(options)
		}
		if _, err := encode(nil, request); err != nil {
			yield(MapResult{}, err)
			return
		}
		pages.open = func(ctx context.Context, store storepb.StoreClient, token []byte) (grpc.ServerStreamingClient[storepb.MapCallResponse], error) {
			request.ResumeToken = token
			return store.MapCall(ctx, request)
		}
		pages.consume = func(page *storepb.MapCallResponse) ([]byte, bool) {
			for _, result := range page.Results {
				if !yield(mapResultOf(result), nil) {
					return nil, true
				}
			}
			return page.ResumeToken, false
		}
		if err := pages.run(); err != nil {
			yield(MapResult{}, err)
		}
	}
}

func mapResultOf(result *storepb.MapResult) MapResult {
	if failure := result.GetError(); failure != nil {
		return MapResult{Bucket: result.Bucket, Level: result.Level, Err: fromProto(failure)}
	}
	return MapResult{Bucket: result.Bucket, Level: result.Level, JSON: json.RawMessage(result.GetResultJson())}
}
