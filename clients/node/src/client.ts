import { createHash } from 'node:crypto';
import { status as Code } from '@grpc/grpc-js';
import {
  CALL_OPTIONS, checkOptions, EXPIRY_OPTIONS, flag, keyOf, name, positive, RANGE_OPTIONS, rangeOf, READ_OPTIONS, readOf, shardingKeyOf, text, valueOf,
  whole, type WireShardingKey, WRITE_OPTIONS,
} from './arguments';
import { Call, type Session } from './call';
import { OutcomeUnknownError } from './errors';
import { errorOf } from './failure';
import * as pb from './generated/store_pb';
import { parseJson, stringifyJson } from './json';
import { entryOf, foundValueOf, mapResultOf } from './results';
import { Routers } from './routers';
import * as streams from './streams';
import { changeOf, incrementOf, Transaction, type WireChange, type WireCondition } from './transaction';
import {
  ALL_SPACES, type CallOptions, type ChangeBatch, type ClientOptions, type Data, type Entry, type Expiry, type IncrementOptions, type KeyRange,
  type MapOptions, type MapResult, type Page, type PageOptions, type ReadOptions, type ScanOptions, type ShardingKey, type WatchOptions, type WriteOptions,
} from './types';

const Store = pb.Store.method;
const SCAN_OPTIONS = [...READ_OPTIONS, ...RANGE_OPTIONS, 'reverse', 'keysOnly', 'limit'];
const PAGE_RECORDS = 1000;

const scopeOf = ({ value: key }: WireShardingKey) => (): string =>
  `${key.case ?? ''} ${key.case === 'raw' ? createHash('sha256').update(key.value).digest('hex') : String(key.value)}`;

/**
 * A connection to the routers of one collection. Create one, and share it.
 *
 * It balances calls over the routers and retries each until its timeout. Every write carries a request ID, so a retry never
 * applies it twice. An idle client does not keep the process alive.
 */
export class Client {
  readonly #session: Session;

  /** Throws if an option or a file of the Secret is invalid. Connections open on demand. */
  constructor(options: ClientOptions) {
    checkOptions(options, ['addresses', 'secretDirectory', 'timeoutMs']);
    const timeoutMs = positive('timeoutMs', options.timeoutMs ?? 30_000);
    this.#session = { routers: new Routers(options.addresses, options.secretDirectory), timeoutMs, calls: new Set(), closed: false };
  }

  /** Ends all calls. A write that was already sent fails with `OutcomeUnknownError`, so wait for your writes first. */
  close(): void {
    this.#session.closed = true;
    for (const call of this.#session.calls) call.interrupt();
    this.#session.routers.close();
  }

  /** Returns a record's value, or undefined if there is none. */
  async get(shardingKey: ShardingKey, space: string, key: Data, options: ReadOptions = {}): Promise<Buffer | undefined> {
    const request = getOf(shardingKey, space, key, options);
    return foundValueOf(await Call.unary(this.#session, Store.get, options, () => request));
  }

  /** Like `get`, with the record's expiry. */
  async getEntry(shardingKey: ShardingKey, space: string, key: Data, options: ReadOptions = {}): Promise<Entry | undefined> {
    const request = getOf(shardingKey, space, key, options);
    const response = await Call.unary(this.#session, Store.get, options, () => request);
    return response.found ? entryOf(request.shardingKey, space, request.key, response) : undefined;
  }

  /** Reads up to 1,000 records, independently of each other. The values are in the order of `keys`. */
  async getMany(keys: Iterable<readonly [ShardingKey, string, Data]>, options: ReadOptions = {}): Promise<(Buffer | undefined)[]> {
    checkOptions(options, READ_OPTIONS);
    const requests = Array.from(keys, (key) => {
      if (!Array.isArray(key)) throw new TypeError('getMany takes a list of [shardingKey, space, key]');
      return getOf(key[0], key[1], key[2], options);
    });
    return (await Call.unary(this.#session, Store.batchGet, options, () => ({ requests }))).responses.map(foundValueOf);
  }

  /** Creates or replaces a record. */
  async put(shardingKey: ShardingKey, space: string, key: Data, value: Data, options: WriteOptions & Expiry = {}): Promise<void> {
    const change = writeOf('put', space, key, value, options);
    const owner = shardingKeyOf(shardingKey);
    if (change.expiry) {
      await this.#mutate(owner, [change], options);
    } else {
      // A plain put costs the storage less.
      const request = { shardingKey: owner, space, key: change.key, value: change.action?.value as Buffer };
      await Call.unary(this.#session, Store.put, options, (write) => ({ ...request, requestId: write?.wireId }), scopeOf(owner));
    }
  }

  /** Creates a record, or fails with `KeyExistsError`. */
  async insert(shardingKey: ShardingKey, space: string, key: Data, value: Data, options: WriteOptions & Expiry = {}): Promise<void> {
    await this.#mutate(shardingKeyOf(shardingKey), [writeOf('insert', space, key, value, options)], options);
  }

  /** Replaces a record, or fails with `KeyNotFoundError`. */
  async update(shardingKey: ShardingKey, space: string, key: Data, value: Data, options: WriteOptions & Expiry = {}): Promise<void> {
    await this.#mutate(shardingKeyOf(shardingKey), [writeOf('update', space, key, value, options)], options);
  }

  /** Like `put`, and returns the previous value. It needs the Read grant. */
  async getAndPut(shardingKey: ShardingKey, space: string, key: Data, value: Data, options: WriteOptions & Expiry = {}): Promise<Buffer | undefined> {
    return this.#exchange(shardingKey, writeOf('put', space, key, value, options), pb.Previous.VALUE, options);
  }

  /** Deletes a record. A missing record is not an error. */
  async delete(shardingKey: ShardingKey, space: string, key: Data, options: WriteOptions = {}): Promise<void> {
    await this.transaction(shardingKey).delete(space, key).commit(options);
  }

  /** Like `delete`, and returns whether there was a record. It needs the Read grant. */
  async remove(shardingKey: ShardingKey, space: string, key: Data, options: WriteOptions = {}): Promise<boolean> {
    return (await this.#exchange(shardingKey, deleteOf(space, key, options), pb.Previous.FOUND, options)) !== undefined;
  }

  /** Like `delete`, and returns the previous value. It needs the Read grant. */
  async getAndDelete(shardingKey: ShardingKey, space: string, key: Data, options: WriteOptions = {}): Promise<Buffer | undefined> {
    return this.#exchange(shardingKey, deleteOf(space, key, options), pb.Previous.VALUE, options);
  }

  /** Atomically deletes a range of keys, which needs a bound, or with `{ all: true }` every key of the space. */
  async deleteRange(shardingKey: ShardingKey, space: string, range: KeyRange | { all: true }, options: WriteOptions = {}): Promise<void> {
    await this.transaction(shardingKey).deleteRange(space, range).commit(options);
  }

  /** Atomically deletes a sharding key's records in all spaces. */
  async deleteAll(shardingKey: ShardingKey, options: WriteOptions = {}): Promise<void> {
    await this.transaction(shardingKey).deleteAll().commit(options);
  }

  /** Adds to a decimal counter and returns the sum. A missing record counts as 0 and gets the expiry. An existing one keeps its own. */
  async increment(shardingKey: ShardingKey, space: string, key: Data, options: WriteOptions & IncrementOptions = {}): Promise<bigint> {
    checkOptions(options, WRITE_OPTIONS, EXPIRY_OPTIONS, ['by']);
    return (await this.#mutate(shardingKeyOf(shardingKey), [incrementOf(space, key, options)], options)).counters[0] ?? mismatch();
  }

  /** Sets a record's expiry, by default to the TTL of its space. Returns whether the record exists. */
  async touch(shardingKey: ShardingKey, space: string, key: Data, options: WriteOptions & Expiry = {}): Promise<boolean> {
    checkOptions(options, WRITE_OPTIONS, EXPIRY_OPTIONS);
    const change = changeOf(space, key, { case: 'touch', value: true }, options);
    return (await this.#mutate(shardingKeyOf(shardingKey), [change], options)).touched[0] ?? mismatch();
  }

  /** Begins a transaction on the records of one sharding key. */
  transaction(shardingKey: ShardingKey): Transaction {
    const owner = shardingKeyOf(shardingKey);
    return new Transaction((changes, options, conditions) => this.#mutate(owner, changes, options, conditions));
  }

  /** Runs the stored function `module.function`. The argument and the result travel as JSON, and integers beyond 2^53 are bigints. */
  async call<T = unknown>(shardingKey: ShardingKey, functionName: string, args?: unknown, options: ReadOptions & WriteOptions = {}): Promise<T> {
    checkOptions(options, READ_OPTIONS, ['requestId']);
    const request = { shardingKey: shardingKeyOf(shardingKey), function: name('a function', functionName), argsJson: stringifyJson(args), read: readOf(options) };
    // The client cannot tell whether a function writes. Only one that runs on the leader can.
    const scope = (options.mode ?? 'leader') === 'leader' ? scopeOf(request.shardingKey) : undefined;
    if (!scope && options.requestId !== undefined) throw new TypeError("this call cannot write and takes no requestId; only the mode 'leader' lets a function write");
    return parseJson((await Call.unary(this.#session, Store.call, options, (write) => ({ ...request, requestId: write?.wireId }), scope)).resultJson) as T;
  }

  /** Reads one page of a sharding key's records. Only the last page can be empty. */
  async scanPage(shardingKey: ShardingKey, space: string, options: PageOptions = {}): Promise<Page> {
    checkOptions(options, SCAN_OPTIONS, ['token']);
    const request = {
      shardingKey: shardingKeyOf(shardingKey), space: name('a space', space), range: rangeOf(options), reverse: flag('reverse', options.reverse),
      keysOnly: flag('keysOnly', options.keysOnly), limit: whole('limit', options.limit ?? PAGE_RECORDS, 1), read: readOf(options),
    };
    const timeLeft = countDown(options.timeoutMs);
    for (let pageToken = text('token', options.token ?? ''); ;) {
      const page = await Call.unary(this.#session, Store.scanPage, { signal: options.signal, timeoutMs: timeLeft() }, () => ({ ...request, pageToken }));
      pageToken = page.nextPageToken;
      if (page.records.length === 0 && pageToken) continue;
      return { entries: page.records.map((record) => entryOf(request.shardingKey, space, record.key, record)), nextToken: pageToken || undefined };
    }
  }

  /** Iterates over the records of a sharding key, sorted by key. With `ALL_SPACES`, it takes no bounds, `reverse` or `keysOnly`. */
  async *scan(shardingKey: ShardingKey, space: string | typeof ALL_SPACES, options: ScanOptions = {}): AsyncGenerator<Entry, void, undefined> {
    if (space === ALL_SPACES) {
      checkOptions(options, READ_OPTIONS, ['limit']);
      yield* this.#scan({ case: 'shardingKey', value: shardingKeyOf(shardingKey) }, '', options);
      return;
    }
    checkOptions(options, SCAN_OPTIONS);
    const timeLeft = countDown(options.timeoutMs);
    let token: string | undefined;
    let left = options.limit === undefined ? Infinity : whole('limit', options.limit, 1);
    do {
      const page = await this.scanPage(shardingKey, space, { ...options, token, limit: Math.min(left, PAGE_RECORDS), timeoutMs: timeLeft() });
      yield* page.entries;
      [token, left] = [page.nextToken, left - page.entries.length];
    } while (token && left > 0);
  }

  /** Iterates over the records of all sharding keys, or over those of one bucket. */
  async *scanAll(space: string | typeof ALL_SPACES, options: ReadOptions & { bucket?: number; limit?: number } = {}): AsyncGenerator<Entry, void, undefined> {
    checkOptions(options, READ_OPTIONS, ['bucket', 'limit']);
    const scope = 'bucket' in options ? { case: 'bucket' as const, value: whole('bucket', options.bucket, 0) } : undefined;
    yield* this.#scan(scope, space === ALL_SPACES ? '' : name('a space', space), options);
  }

  /** Runs a read-only stored function on each bucket. A function's error is part of its bucket's result. */
  async *mapCall<T = unknown>(functionName: string, args?: unknown, options: MapOptions = {}): AsyncGenerator<MapResult<T>, void, undefined> {
    checkOptions(options, CALL_OPTIONS, ['buckets']);
    yield* this.#map<T>(functionName, args, options, false);
  }

  /** Runs a read-write stored function once on each bucket. Check every result, because each bucket can fail by itself. */
  async mapWrite<T = unknown>(functionName: string, args?: unknown, options: MapOptions & WriteOptions = {}): Promise<MapResult<T>[]> {
    checkOptions(options, WRITE_OPTIONS, ['buckets']);
    const results: MapResult<T>[] = [];
    try {
      for await (const result of this.#map<T>(functionName, args, options, true)) results.push(result);
    } catch (error) {
      if (error instanceof OutcomeUnknownError) error.results = results;
      throw error;
    }
    return results;
  }

  /**
   * Iterates over the collection's changes without end. The first batch has no events, and an idle watch yields about every 5 s.
   * The client resumes a broken stream for as long as it takes, and meanwhile yields batches with an `outage`.
   */
  async *watch(options: WatchOptions = {}): AsyncGenerator<ChangeBatch, void, undefined> {
    checkOptions(options, CALL_OPTIONS, ['spaces', 'shardingKey', 'part', 'parts', 'resume', 'consumer']);
    const { spaces = [], resume, consumer } = options;
    if ('spaces' in options && !(Array.isArray(spaces) && spaces.length > 0)) throw new TypeError('spaces must list a space. Leave it out to watch all');
    if (resume !== undefined && !(ArrayBuffer.isView(resume) && resume.length > 0)) throw new TypeError('resume must be the bytes of a token');
    const parted = 'part' in options || 'parts' in options;
    const request = {
      spaces: spaces.map((space) => name('a space', space)), shardingKey: 'shardingKey' in options ? shardingKeyOf(options.shardingKey) : undefined,
      part: parted ? whole('part', 'part' in options ? options.part : 0, 0) : 0, parts: parted ? whole('parts', options.parts, 1) : 0,
      resumeToken: resume && Buffer.from(resume), consumer: text('consumer', consumer ?? ''),
    };
    yield* streams.watch(this.#session, request, options);
  }

  async #mutate(shardingKey: WireShardingKey, changes: WireChange[], options: WriteOptions, conditions: WireCondition[] = []): Promise<pb.MutateResponse> {
    const response = await Call.unary(this.#session, Store.mutate, options, (write) => ({ shardingKey, conditions, changes, requestId: write?.wireId }), scopeOf(shardingKey));
    const count = (action: string): number => changes.filter((change) => change.action?.case === action).length;
    return response.counters.length === count('increment') && response.touched.length === count('touch') ? response : mismatch();
  }

  async #exchange(shardingKey: ShardingKey, change: WireChange, previous: pb.Previous, options: WriteOptions): Promise<Buffer | undefined> {
    return foundValueOf((await this.#mutate(shardingKeyOf(shardingKey), [{ ...change, previous }], options)).previous[0] ?? mismatch());
  }

  async *#scan(scope: streams.Fields<typeof pb.ScanRequestSchema>['scope'], space: string, options: ScanOptions): AsyncGenerator<Entry, void, undefined> {
    const request = { scope, space, limit: BigInt(options.limit === undefined ? 0 : whole('limit', options.limit, 1)), read: readOf(options) };
    for await (const record of streams.scan(this.#session, request, options)) yield entryOf(record.shardingKey, record.space, record.key, record);
  }

  async *#map<T>(functionName: string, args: unknown, options: MapOptions & CallOptions, write: boolean): AsyncGenerator<MapResult<T>, void, undefined> {
    if ('buckets' in options && !Array.isArray(options.buckets)) throw new TypeError('buckets must be a list. Leave it out to select all');
    const buckets = options.buckets?.map((bucket) => whole('a bucket', bucket, 0));
    const request = { function: name('a function', functionName), argsJson: stringifyJson(args), buckets, write };
    // On the wire, an empty list means all.
    if (buckets?.length === 0) return;
    for await (const result of streams.mapCall(this.#session, request, options)) yield mapResultOf<T>(result);
  }
}

function getOf(shardingKey: ShardingKey, space: string, key: Data, options: ReadOptions): streams.Fields<typeof pb.GetRequestSchema> & { shardingKey: WireShardingKey; key: Buffer } {
  checkOptions(options, READ_OPTIONS);
  return { shardingKey: shardingKeyOf(shardingKey), space: name('a space', space), key: keyOf(key), read: readOf(options) };
}

function writeOf(action: 'put' | 'insert' | 'update', space: string, key: Data, value: Data, options: Expiry): WireChange {
  checkOptions(options, WRITE_OPTIONS, EXPIRY_OPTIONS);
  return changeOf(space, key, { case: action, value: valueOf(value) }, options);
}

function deleteOf(space: string, key: Data, options: WriteOptions): WireChange {
  checkOptions(options, WRITE_OPTIONS);
  return changeOf(space, key, { case: 'delete', value: true });
}

/** Spreads a timeout over several calls. Without one, each call has the client's. */
function countDown(timeoutMs: number | undefined): () => number | undefined {
  const end = timeoutMs === undefined ? undefined : performance.now() + positive('timeoutMs', timeoutMs);
  return () => end && Math.max(end - performance.now(), Number.MIN_VALUE);
}

function mismatch(): never {
  throw errorOf(Code.UNKNOWN, '', 'the result does not match the write. Was its request ID used for another write?');
}
