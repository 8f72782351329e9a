package main

import (
	"context"

	etalon "etalon.dev/clients/go"
	"etalon.dev/clients/go/storepb"
	"google.golang.org/protobuf/proto"
)

func watch(ctx context.Context, client caller, r *storepb.WatchRequest) (proto.Message, error) {
	response := &storepb.WatchResponse{}
	feed := etalon.Feed{Spaces: r.Spaces, ShardingKey: keyOf(r.ShardingKey), Part: r.Part, Parts: r.Parts, Resume: r.ResumeToken, Consumer: r.Consumer}
	for batch, err := range client.Watch(ctx, feed) {
		if err != nil {
			return nil, err
		}
		for _, event := range batch.Events {
			response.Events = append(response.Events, eventProto(event))
		}
		if response.ResumeToken = batch.Token; len(response.Events) >= client.events {
			break
		}
	}
	return response, nil
}

func eventProto(event etalon.ChangeEvent) *storepb.ChangeEvent {
	message := &storepb.ChangeEvent{TimeMillis: uint64(event.Time.UnixMilli())}
	for i, change := range event.Changes {
		out := &storepb.RecordChange{ShardingKeyIndex: uint32(i), Space: change.Space, Key: []byte(change.Key), ExpiresAtMillis: expiryMillis(change.Entry)}
		switch change.Kind {
		case etalon.ChangePut:
			out.Action = &storepb.RecordChange_Put{Put: change.Value}
		case etalon.ChangeDelete:
			out.Action = &storepb.RecordChange_Delete{Delete: true}
		case etalon.ChangeDeleteRange:
			out.Action = &storepb.RecordChange_DeleteRange{DeleteRange: &storepb.KeyRange{Start: []byte(change.Start), End: []byte(change.End)}}
		case etalon.ChangeExpired:
			out.Action = &storepb.RecordChange_Expired{Expired: true}
		}
		if change.RemovesKeyless != (etalon.ShardingKey{}) {
			out.RemovesKeyless = protoOf(change.RemovesKeyless)
		}
		message.ShardingKeys, message.Changes = append(message.ShardingKeys, protoOf(change.ShardingKey)), append(message.Changes, out)
	}
	return message
}
