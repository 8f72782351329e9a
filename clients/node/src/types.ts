/** The arguments and results of the client's methods. */
import type { EtalonError } from './errors';
import type { RequestId } from './request-id';

/** A key or a value. A string is stored as UTF-8. */
export type Data = string | Uint8Array;

/** Addresses keyless records, which were written with a hash and without a sharding key. */
export class RoutingValue {
  constructor(readonly value: bigint) {}
}

/** Selects a bucket. Its type must be that of `spec.shardBy`. A `number` must be a safe integer. */
export type ShardingKey = Data | bigint | number | RoutingValue;

/** A sharding key that was read. It is a string if it is valid UTF-8. */
export type StoredShardingKey = string | Buffer | bigint | RoutingValue;

/** Makes a scan read all spaces. */
export const ALL_SPACES: unique symbol = Symbol('all spaces');

export interface ClientOptions {
  /** `HOST:PORT` of the routers, as a list or separated by commas. The default is those of the Secret. */
  addresses?: string | readonly string[] | undefined;
  /** The directory of a user's Secret. The client follows changes of its files. Without it, the client uses plaintext. */
  secretDirectory?: string | undefined;
  /** The time for a call and its retries. For an iteration, it is the time without progress. The default is 30 s. */
  timeoutMs?: number | undefined;
}

export interface CallOptions {
  /** Replaces the client's timeout, and limits a whole iteration. */
  timeoutMs?: number | undefined;
  /** Ends the call with the signal's reason, or with `OutcomeUnknownError` if a write may have been applied. */
  signal?: AbortSignal | undefined;
}

export interface ReadOptions extends CallOptions {
  /** Which replica serves the read. Only the default, `leader`, is linearizable. */
  mode?: 'leader' | 'nearest' | 'nearestFollower' | 'balanced' | 'balancedFollower' | undefined;
  /** How far a follower may be behind. By default there is no bound. */
  maxStalenessMs?: number | undefined;
}

export interface WriteOptions extends CallOptions {
  /** Repeats the write that had this ID, or makes this one repeatable. */
  requestId?: RequestId | undefined;
}

/** When a record expires. The default is the TTL of its space, and a space without a TTL rejects both options. */
export interface Expiry {
  ttlMs?: number | 'never' | 'keep' | undefined;
  expiresAt?: Date | undefined;
}

export interface IncrementOptions extends Expiry {
  /** What to add. The default is 1. */
  by?: bigint | number;
}

/** The keys that satisfy all given bounds. A bound that is present must be neither `undefined` nor empty. */
export interface KeyRange {
  /** Inclusive. */
  start?: Data;
  /** Exclusive. */
  end?: Data;
  prefix?: Data;
}

export interface ScanOptions extends ReadOptions, KeyRange {
  reverse?: boolean | undefined;
  /** Leaves the values empty. */
  keysOnly?: boolean | undefined;
  /** The maximum number of records. A page has 1,000 by default, and at most 10,000. */
  limit?: number | undefined;
}

export interface PageOptions extends ScanOptions {
  /** The `nextToken` of a page with the same range and direction. It may come from an untrusted caller. */
  token?: string | undefined;
}

export interface MapOptions extends CallOptions {
  /** Only these buckets. An empty list selects none. */
  buckets?: readonly number[];
}

/** By default, a watch selects all changes from now on. `timeoutMs` limits only the wait for the first batch. */
export interface WatchOptions extends CallOptions {
  spaces?: readonly string[];
  /** Excludes `parts` and `consumer`. */
  shardingKey?: ShardingKey;
  /** Selects this one of `parts`, counted from 0. */
  part?: number;
  parts?: number;
  /** Continues after the batch with this token, which needs the same selection. */
  resume?: Uint8Array | undefined;
  /** A name in `spec.changes.consumers`. Asking for the next batch confirms the previous one. */
  consumer?: string | undefined;
}

/** A record that was read. */
export interface Entry {
  shardingKey: StoredShardingKey;
  space: string;
  key: Buffer;
  value: Buffer;
  /** Undefined if the record never expires. */
  expiresAt: Date | undefined;
}

export interface Page {
  entries: Entry[];
  /** URL-safe text, or undefined after the last page. */
  nextToken: string | undefined;
}

/** The results of a transaction's increments and touches, in their order. */
export interface TransactionResult {
  counters: bigint[];
  touched: boolean[];
}

/** The outcome of a map call on one bucket, or on one part of a bucket that resharding has halved `level` times. */
export type MapResult<T> = { bucket: number; level: number } & ({ value: T; error?: undefined } | { value?: undefined; error: EtalonError });

/** One change of an event. */
export type Change = {
  shardingKey: StoredShardingKey;
  space: string;
  /** The keyless record with this routing value and the same space and key is deleted too. */
  removesKeyless: RoutingValue | undefined;
} & (
  | { kind: 'put'; key: Buffer; value: Buffer; expiresAt: Date | undefined }
  | { kind: 'delete' | 'expired'; key: Buffer }
  | { kind: 'deleteRange'; start: Buffer; /** Undefined means no end. */ end: Buffer | undefined }
);

/** The selected changes of one transaction, or the removal of one expired record. */
export interface ChangeEvent {
  changes: Change[];
  /** It does not order events. */
  time: Date;
}

export interface ChangeBatch {
  /** Those of one sharding key are in the order of their application. */
  events: ChangeEvent[];
  /** Resumes the watch after this batch. Store it also if the batch is empty. */
  token: Buffer;
  /** Their changes are delayed. */
  unavailableShards: string[];
  /** They were dropped before the events. Only a watch of all spaces gets them. */
  droppedSpaces: string[];
  /** Why the client cannot resume the stream yet. The batch is then empty. */
  outage?: EtalonError;
}
