package main

import (
	"context"
	"encoding/json"
	"time"
	"unicode/utf8"

	etalon "etalon.dev/clients/go"
	"etalon.dev/clients/go/storepb"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/structpb"
)

// A caller is the client with the settings of one input line.
type caller struct {
	*etalon.Client
	id        etalon.RequestID // Overrides that of the request, unless it is zero.
	noBuckets bool
	events    int // A watch ends after this many.
}

// An operation translates a request message into a call of the public API, and its result back.
type operation func(ctx context.Context, client caller, request []byte) (proto.Message, error)

var operations = map[string]operation{
	"get":            parsed(get),
	"batch_get":      parsed(batchGet),
	"put":            write((*etalon.Client).Put),
	"insert":         write((*etalon.Client).Insert),
	"update":         write((*etalon.Client).Update),
	"delete":         parsed(remove),
	"txn":            parsed(txn),
	"scan":           parsed(scan),
	"get_record":     parsed(getRecord),
	"change":         parsed(change),
	"mutate":         parsed(mutate),
	"scan_page":      parsed(scanPage),
	"scan_range":     parsed(scanRange),
	"call":           parsed(call),
	"map_call":       parsed(mapCall),
	"watch":          parsed(watch),
	"new_request_id": parsed(newRequestID),
}

func parsed[R any](run func(context.Context, caller, *R) (proto.Message, error)) operation {
	return func(ctx context.Context, client caller, text []byte) (proto.Message, error) {
		request := new(R)
		if err := protojson.Unmarshal(text, any(request).(proto.Message)); err != nil {
			return nil, err
		}
		return run(ctx, client, request)
	}
}

func get(ctx context.Context, client caller, r *storepb.GetRequest) (proto.Message, error) {
	value, found, err := client.Get(ctx, keyOf(r.ShardingKey), r.Space, string(r.Key), readFrom(r.Read))
	return &storepb.GetResponse{Found: found, Value: value}, err
}

func batchGet(ctx context.Context, client caller, r *storepb.BatchGetRequest) (proto.Message, error) {
	var refs []etalon.Ref
	var read *storepb.ReadOptions // The client has one read mode for the whole batch.
	for _, one := range r.Requests {
		refs, read = append(refs, etalon.Ref{ShardingKey: keyOf(one.ShardingKey), Space: one.Space, Key: string(one.Key)}), one.Read
	}
	lookups, err := client.BatchGet(ctx, refs, readFrom(read))
	response := &storepb.BatchGetResponse{}
	for _, lookup := range lookups {
		response.Responses = append(response.Responses, &storepb.GetResponse{Found: lookup.Found, Value: lookup.Value})
	}
	return response, err
}

func write(method func(*etalon.Client, context.Context, etalon.ShardingKey, string, string, []byte, ...etalon.CallOption) error) operation {
	return parsed(func(ctx context.Context, client caller, r *storepb.WriteRequest) (proto.Message, error) {
		return &storepb.WriteResponse{}, method(client.Client, ctx, keyOf(r.ShardingKey), r.Space, string(r.Key), r.Value, client.withID(r.RequestId))
	})
}

func remove(ctx context.Context, client caller, r *storepb.DeleteRequest) (proto.Message, error) {
	return &storepb.WriteResponse{}, client.Delete(ctx, keyOf(r.ShardingKey), r.Space, string(r.Key), client.withID(r.RequestId))
}

func conditionsOf(messages []*storepb.Condition) []etalon.Condition {
	conditions := make([]etalon.Condition, len(messages))
	for i, c := range messages {
		switch check := c.Check.(type) {
		case *storepb.Condition_Equals:
			conditions[i] = etalon.Equals(c.Space, string(c.Key), check.Equals)
		case *storepb.Condition_Exists:
			conditions[i] = etalon.Missing(c.Space, string(c.Key))
			if check.Exists {
				conditions[i] = etalon.Exists(c.Space, string(c.Key))
			}
		}
	}
	return conditions
}

func txn(ctx context.Context, client caller, r *storepb.TxnRequest) (proto.Message, error) {
	mutations := make([]etalon.Mutation, len(r.Mutations))
	for i, m := range r.Mutations {
		if put, ok := m.Change.(*storepb.Mutation_Put); ok {
			mutations[i] = etalon.Put(m.Space, string(m.Key), put.Put)
		} else if m.GetDelete() {
			mutations[i] = etalon.Delete(m.Space, string(m.Key))
		}
	}
	return &storepb.WriteResponse{}, client.Txn(ctx, keyOf(r.ShardingKey), conditionsOf(r.Conditions), mutations, client.withID(r.RequestId))
}

func scan(ctx context.Context, client caller, r *storepb.ScanRequest) (proto.Message, error) {
	scope := etalon.Range{ShardingKey: keyOf(r.GetShardingKey()), Space: r.Space, Start: string(r.Start), End: string(r.End), Limit: r.Limit}
	if bucket, ok := r.Scope.(*storepb.ScanRequest_Bucket); ok {
		scope.Bucket = &bucket.Bucket
	}
	method := client.ScanEntries
	if r.Scope == nil {
		method = client.ScanAllEntries
	}
	return scanResponse(method(ctx, scope, readFrom(r.Read)))
}

func call(ctx context.Context, client caller, r *storepb.CallRequest) (proto.Message, error) {
	var result json.RawMessage
	err := client.Call(ctx, keyOf(r.ShardingKey), r.Function, argsOf(r.ArgsJson), &result, readFrom(r.Read), client.withID(r.RequestId))
	return &storepb.CallResponse{ResultJson: string(result)}, err
}

func mapResults(ctx context.Context, client caller, r *storepb.MapCallRequest) (results []etalon.MapResult, _ error) {
	options := []etalon.CallOption{client.withID(r.RequestId)}
	if client.noBuckets {
		options = append(options, etalon.OnlyBuckets())
	} else if len(r.Buckets) > 0 {
		options = append(options, etalon.OnlyBuckets(r.Buckets...))
	}
	if r.Write {
		return client.MapWrite(ctx, r.Function, argsOf(r.ArgsJson), options...)
	}
	for result, err := range client.MapCall(ctx, r.Function, argsOf(r.ArgsJson), options...) {
		if err != nil {
			return nil, err
		}
		results = append(results, result)
	}
	return results, nil
}

func mapCall(ctx context.Context, client caller, r *storepb.MapCallRequest) (proto.Message, error) {
	results, err := mapResults(ctx, client, r)
	if err != nil {
		return nil, err
	}
	response := &storepb.MapCallResponse{}
	for _, result := range results {
		one := &storepb.MapResult{Bucket: result.Bucket, Level: result.Level, Outcome: &storepb.MapResult_ResultJson{ResultJson: string(result.JSON)}}
		if result.Err != nil {
			f := failureOf(result.Err)
			one.Outcome = &storepb.MapResult_Error{Error: &storepb.Error{Code: f.Code, Reason: f.Reason, Message: f.Message, Metadata: f.Metadata}}
		}
		response.Results = append(response.Results, one)
	}
	return response, nil
}

func newRequestID(_ context.Context, client caller, r *storepb.RequestId) (proto.Message, error) {
	id := client.NewRequestID(time.Duration(r.TtlMillis) * time.Millisecond)
	return structpb.NewStruct(map[string]any{"text": id.String()})
}

func argsOf(text string) any {
	if text == "" {
		return nil
	}
	return json.RawMessage(text)
}

func readFrom(read *storepb.ReadOptions) etalon.CallOption {
	return etalon.ReadFrom(etalon.ReadMode(read.GetMode()), time.Duration(read.GetMaxStalenessMillis())*time.Millisecond)
}

func (c caller) withID(fields *storepb.RequestId) etalon.CallOption {
	if c.id.Client != 0 || fields == nil {
		return etalon.WithRequestID(c.id)
	}
	id := etalon.RequestID{Client: fields.Client, Sequence: fields.Sequence, TTL: time.Duration(fields.TtlMillis) * time.Millisecond}
	if fields.ExpiresAtMillis != 0 {
		id.ExpiresAt = time.UnixMilli(int64(fields.ExpiresAtMillis))
	}
	return etalon.WithRequestID(id)
}

func keyOf(key *storepb.ShardingKey) etalon.ShardingKey {
	switch value := key.GetValue().(type) {
	case *storepb.ShardingKey_Int:
		return etalon.Int(value.Int)
	case *storepb.ShardingKey_Text:
		return etalon.String(value.Text)
	case *storepb.ShardingKey_Raw:
		return etalon.Bytes(value.Raw)
	case *storepb.ShardingKey_RoutingValue:
		return etalon.RoutingValue(value.RoutingValue)
	}
	return etalon.ShardingKey{}
}

func protoOf(key etalon.ShardingKey) *storepb.ShardingKey {
	switch value := key.Value().(type) {
	case int64:
		return &storepb.ShardingKey{Value: &storepb.ShardingKey_Int{Int: value}}
	case uint64:
		return &storepb.ShardingKey{Value: &storepb.ShardingKey_RoutingValue{RoutingValue: value}}
	case string:
		if utf8.ValidString(value) {
			return &storepb.ShardingKey{Value: &storepb.ShardingKey_Text{Text: value}}
		}
		return &storepb.ShardingKey{Value: &storepb.ShardingKey_Raw{Raw: []byte(value)}}
	}
	return nil
}
