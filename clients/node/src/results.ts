/** Converts the messages of store.proto to what the application receives. */
import { isUtf8 } from 'node:buffer';
import { status as Code } from '@grpc/grpc-js';
import { bufferOf, type WireShardingKey } from './arguments';
import { errorOf } from './failure';
import type * as pb from './generated/store_pb';
import { parseJson } from './json';
import { type Change, type ChangeBatch, type Entry, type MapResult, RoutingValue, type StoredShardingKey } from './types';

function storedKeyOf(key: WireShardingKey | undefined): StoredShardingKey {
  const { case: kind, value } = key?.value ?? {};
  if (value === undefined) throw unknownToClient();
  if (typeof value === 'bigint') return kind === 'int' ? value : new RoutingValue(value);
  return typeof value === 'string' || isUtf8(value) ? Buffer.from(value).toString() : bufferOf(value);
}

function unknownToClient(): Error {
  return errorOf(Code.UNIMPLEMENTED, '', 'the router sent something that this client cannot read. Upgrade the client');
}

const timeOf = (millis: bigint): Date | undefined => (millis === 0n ? undefined : new Date(Number(millis)));

export function entryOf(owner: WireShardingKey | undefined, space: string, key: Uint8Array, record: Pick<pb.Record, 'value' | 'expiresAtMillis'>): Entry {
  return { shardingKey: storedKeyOf(owner), space, key: bufferOf(key), value: bufferOf(record.value), expiresAt: timeOf(record.expiresAtMillis) };
}

export function foundValueOf(response: pb.GetResponse): Buffer | undefined {
  return response.found ? bufferOf(response.value) : undefined;
}

export function mapResultOf<T>({ bucket, level, outcome }: pb.MapResult): MapResult<T> {
  if (outcome.case !== 'error') return { bucket, level, value: parseJson(outcome.value ?? '') as T };
  return { bucket, level, error: errorOf(outcome.value.code, outcome.value.reason, outcome.value.message, outcome.value.metadata) };
}

function changeOf(change: pb.RecordChange, owners: pb.ShardingKey[]): Change {
  const { action, space } = change;
  const removesKeyless = change.removesKeyless && storedKeyOf(change.removesKeyless) as RoutingValue;
  const common = { shardingKey: storedKeyOf(owners[change.shardingKeyIndex]), space, removesKeyless };
  const key = bufferOf(change.key);
  switch (action.case) {
    case 'put':
      return { ...common, kind: 'put', key, value: bufferOf(action.value), expiresAt: timeOf(change.expiresAtMillis) };
    case 'delete':
    case 'expired':
      return { ...common, kind: action.case, key };
    case 'deleteRange':
      return { ...common, kind: 'deleteRange', start: bufferOf(action.value.start), end: action.value.end.length ? bufferOf(action.value.end) : undefined };
    case undefined:
      throw unknownToClient();
  }
}

export function batchOf({ events, resumeToken, unavailableShards, droppedSpaces }: pb.WatchResponse): ChangeBatch {
  return {
    events: events.map((event) => ({
      changes: event.changes.map((change) => changeOf(change, event.shardingKeys)),
      time: new Date(Number(event.timeMillis)),
    })),
    token: Buffer.from(resumeToken),
    unavailableShards,
    droppedSpaces,
  };
}
