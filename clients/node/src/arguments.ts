/** Checks the application's arguments, and converts them to the fields of store.proto. */
import type { MessageInitShape } from '@bufbuild/protobuf';
import { status as Code } from '@grpc/grpc-js';
import { errorOf } from './failure';
import * as pb from './generated/store_pb';
import { type Data, type Expiry, type KeyRange, type ReadOptions, RoutingValue, type ShardingKey } from './types';

const MAX_KEY_BYTES = 4 << 10;
const MAX_VALUE_BYTES = 1 << 20;
const MAX_TIMER_MS = 2 ** 31 - 1;
const MAX_TTL_MS = 36_525 * 86_400_000;
const MAX_EXPIRY_MS = 253_402_300_799_999;

export const CALL_OPTIONS = ['timeoutMs', 'signal'];
export const READ_OPTIONS = [...CALL_OPTIONS, 'mode', 'maxStalenessMs'];
export const WRITE_OPTIONS = [...CALL_OPTIONS, 'requestId'];
export const EXPIRY_OPTIONS = ['ttlMs', 'expiresAt'];
export const RANGE_OPTIONS = ['start', 'end', 'prefix'] as const;

const MODES = new Map([
  ['leader', pb.ReadMode.LEADER], ['nearest', pb.ReadMode.NEAREST], ['nearestFollower', pb.ReadMode.NEAREST_FOLLOWER],
  ['balanced', pb.ReadMode.BALANCED], ['balancedFollower', pb.ReadMode.BALANCED_FOLLOWER],
]);

const typeOf = (value: unknown): string => (value === null ? 'null' : typeof value);

/** A misspelled option must not be ignored: it could be a bound or a request ID. */
export function checkOptions(options: unknown, ...allowed: (readonly string[])[]): void {
  if (typeOf(options) !== 'object' || Object.prototype.toString.call(options) !== '[object Object]') {
    throw new TypeError(`options must be an object, not ${Object.prototype.toString.call(options)}`);
  }
  for (const name of Object.keys(options as object)) {
    if (!allowed.some((names) => names.includes(name))) throw new TypeError(`unknown option ${JSON.stringify(name)}. Use ${allowed.flat().join(', ')}`);
  }
}

export function checkSize(what: string, bytes: Buffer, limit: number): Buffer {
  if (bytes.length <= limit) return bytes;
  throw errorOf(Code.INVALID_ARGUMENT, 'TOO_LARGE', `${what} of ${String(bytes.length)} bytes is over the limit of ${String(limit)}`);
}

export function positive(what: string, value: unknown, max = MAX_TIMER_MS): number {
  if (typeof value === 'number' && value > 0 && value <= max) return value;
  throw new RangeError(`${what} must be a number above 0 and at most ${String(max)}`);
}

export function whole(what: string, value: unknown, min: number): number {
  if (typeof value === 'number' && Number.isInteger(value) && value >= min && value < 2 ** 32) return value;
  throw new RangeError(`${what} must be a 32-bit integer of at least ${String(min)}`);
}

export function flag(what: string, value: unknown = false): boolean {
  if (typeof value === 'boolean') return value;
  throw new TypeError(`${what} must be a boolean, not ${typeOf(value)}`);
}

export function int64(what: string, value: unknown): bigint {
  if (typeof value === 'number' && Number.isSafeInteger(value)) return BigInt(value);
  if (typeof value === 'bigint' && BigInt.asIntN(64, value) === value) return value;
  throw new RangeError(`${what} must be a safe integer, or a bigint that fits into 64 bits`);
}

export function text(what: string, value: unknown): string {
  if (typeof value !== 'string') throw new TypeError(`${what} must be a string, not ${typeOf(value)}`);
  // UTF-8 would replace it, so different keys would name one record.
  if (!value.isWellFormed()) throw new TypeError(`${what} has half of a surrogate pair`);
  return value;
}

export function name(what: string, value: unknown): string {
  if (value === '') throw new TypeError(`${what} must not be empty`);
  return text(what, value);
}

/** The result shares the memory of `bytes`. */
export function bufferOf(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

/** The result is a copy, so the application may reuse its buffer while a call is in flight. */
function bytesOf(what: string, data: unknown, limit: number): Buffer {
  if (ArrayBuffer.isView(data) && (data as Uint8Array).BYTES_PER_ELEMENT === 1) return Buffer.from(checkSize(what, bufferOf(data as Uint8Array), limit));
  if (typeof data !== 'string') throw new TypeError(`${what} must be a string or a Uint8Array, not ${typeOf(data)}`);
  return checkSize(what, Buffer.from(text(what, data)), limit);
}

export const keyOf = (key: Data): Buffer => bytesOf('a key', key, MAX_KEY_BYTES);
export const valueOf = (value: Data): Buffer => bytesOf('a value', value, MAX_VALUE_BYTES);

export type WireShardingKey = Pick<pb.ShardingKey, 'value'>;

export function shardingKeyOf(key: ShardingKey | undefined): WireShardingKey {
  if (typeof key === 'number' || typeof key === 'bigint') return { value: { case: 'int', value: int64('a sharding key', key) } };
  if (!(key instanceof RoutingValue)) return { value: { case: 'raw', value: bytesOf('a sharding key', key, MAX_VALUE_BYTES) } };
  if (typeof key.value !== 'bigint' || BigInt.asUintN(64, key.value) !== key.value) throw new RangeError('a routing value must be an unsigned 64-bit bigint');
  return { value: { case: 'routingValue', value: key.value } };
}

export function rangeOf(range: KeyRange): Partial<Record<keyof KeyRange, Buffer>> {
  const bounds: Partial<Record<keyof KeyRange, Buffer>> = {};
  for (const bound of RANGE_OPTIONS) {
    if (!(bound in range)) continue;
    // The bound that follows a longest key has one more byte.
    bounds[bound] = bytesOf(bound, range[bound], MAX_KEY_BYTES + 1);
    if (bounds[bound].length === 0) throw new TypeError(`${bound} must not be empty. Leave it out if you mean no bound`);
  }
  return bounds;
}

export function expiryOf({ ttlMs, expiresAt }: Expiry): MessageInitShape<typeof pb.ExpirySchema> | undefined {
  if (expiresAt !== undefined) {
    if (ttlMs !== undefined) throw new TypeError('a write takes ttlMs or expiresAt, not both');
    if (Object.prototype.toString.call(expiresAt) !== '[object Date]') throw new TypeError(`expiresAt must be a Date, not ${typeOf(expiresAt)}`);
    return { when: { case: 'atMillis', value: BigInt(positive('the time of expiresAt', expiresAt.getTime(), MAX_EXPIRY_MS)) } };
  }
  if (ttlMs === 'never' || ttlMs === 'keep') return { when: { case: ttlMs, value: true } };
  return ttlMs === undefined ? undefined : { when: { case: 'ttlMillis', value: BigInt(Math.ceil(positive('ttlMs', ttlMs, MAX_TTL_MS))) } };
}

export function readOf({ mode, maxStalenessMs }: ReadOptions): { mode: pb.ReadMode; maxStalenessMillis: number } | undefined {
  if (mode === undefined && maxStalenessMs === undefined) return undefined;
  const known = MODES.get(mode ?? 'leader');
  if (known === undefined) throw new TypeError(`mode must be one of ${[...MODES.keys()].join(', ')}`);
  return { mode: known, maxStalenessMillis: maxStalenessMs === undefined ? 0 : Math.ceil(positive('maxStalenessMs', maxStalenessMs)) };
}
