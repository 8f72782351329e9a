package main

import (
	"context"
	"iter"

	etalon "etalon.dev/clients/go"
	"etalon.dev/clients/go/storepb"
	"google.golang.org/protobuf/proto"
)

func getRecord(ctx context.Context, client caller, r *storepb.GetRequest) (proto.Message, error) {
	entry, found, err := client.GetEntry(ctx, keyOf(r.ShardingKey), r.Space, string(r.Key), readFrom(r.Read))
	return &storepb.GetResponse{Found: found, Value: entry.Value, ExpiresAtMillis: expiryMillis(entry)}, err
}

func scanPage(ctx context.Context, client caller, r *storepb.ScanPageRequest) (proto.Message, error) {
	scope, options := pageArguments(r)
	page, err := client.ScanPage(ctx, scope, r.PageToken, options...)
	response := &storepb.ScanPageResponse{NextPageToken: page.NextToken}
	for _, entry := range page.Entries {
		response.Records = append(response.Records, &storepb.PageRecord{Key: []byte(entry.Key), Value: entry.Value, ExpiresAtMillis: expiryMillis(entry)})
	}
	return response, err
}

func scanRange(ctx context.Context, client caller, r *storepb.ScanPageRequest) (proto.Message, error) {
	scope, options := pageArguments(r)
	return scanResponse(client.ScanEntries(ctx, scope, options...))
}

func pageArguments(r *storepb.ScanPageRequest) (etalon.Range, []etalon.CallOption) {
	options := []etalon.CallOption{readFrom(r.Read), etalon.WithPrefix(string(r.Range.GetPrefix()))}
	if r.Reverse {
		options = append(options, etalon.Reverse())
	}
	if r.KeysOnly {
		options = append(options, etalon.KeysOnly())
	}
	start, end := string(r.Range.GetStart()), string(r.Range.GetEnd())
	return etalon.Range{ShardingKey: keyOf(r.ShardingKey), Space: r.Space, Start: start, End: end, Limit: uint64(r.Limit)}, options
}

func scanResponse(entries iter.Seq2[etalon.Entry, error]) (proto.Message, error) {
	response := &storepb.ScanResponse{}
	for entry, err := range entries {
		if err != nil {
			return nil, err
		}
		response.Records = append(response.Records, &storepb.Record{
			ShardingKey: protoOf(entry.ShardingKey), Space: entry.Space, Key: []byte(entry.Key), Value: entry.Value, ExpiresAtMillis: expiryMillis(entry)})
	}
	return response, nil
}

func expiryMillis(entry etalon.Entry) uint64 {
	if entry.ExpiresAt.IsZero() {
		return 0
	}
	return uint64(entry.ExpiresAt.UnixMilli())
}
