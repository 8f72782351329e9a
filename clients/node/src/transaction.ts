import type { MessageInitShape } from '@bufbuild/protobuf';
import { checkOptions, EXPIRY_OPTIONS, expiryOf, int64, keyOf, name, RANGE_OPTIONS, rangeOf, valueOf, WRITE_OPTIONS } from './arguments';
import type * as pb from './generated/store_pb';
import type { Data, Expiry, IncrementOptions, KeyRange, TransactionResult, WriteOptions } from './types';

/** @internal */
export type WireChange = Omit<MessageInitShape<typeof pb.ChangeSchema>, '$typeName' | '$unknown'>;
/** @internal */
export type WireCondition = MessageInitShape<typeof pb.ConditionSchema>;

/** @internal */
export function changeOf(space: string, key: Data, action: WireChange['action'], expiry: Expiry = {}): WireChange {
  return { space: name('a space', space), key: keyOf(key), action, expiry: expiryOf(expiry) };
}

/** @internal */
export function incrementOf(space: string, key: Data, options: IncrementOptions): WireChange {
  return changeOf(space, key, { case: 'increment', value: 'by' in options ? int64('by', options.by) : 1n }, options);
}

/** Conditions and changes for the records of one sharding key. Nothing is sent before `commit`. */
export class Transaction {
  private readonly conditions: WireCondition[] = [];
  private readonly changes: WireChange[] = [];

  /** @internal */
  constructor(private readonly send: (changes: WireChange[], options: WriteOptions, conditions: WireCondition[]) => Promise<TransactionResult>) {}

  /** Requires that the record exists. All conditions are checked before any change. */
  ifExists(space: string, key: Data): this {
    return this.require(space, key, { case: 'exists', value: true });
  }

  /** Requires that the record does not exist. */
  ifAbsent(space: string, key: Data): this {
    return this.require(space, key, { case: 'exists', value: false });
  }

  /** Requires that the record has this value. */
  ifEquals(space: string, key: Data, value: Data): this {
    return this.require(space, key, { case: 'equals', value: valueOf(value) });
  }

  put(space: string, key: Data, value: Data, expiry: Expiry = {}): this {
    checkOptions(expiry, EXPIRY_OPTIONS);
    return this.add(changeOf(space, key, { case: 'put', value: valueOf(value) }, expiry));
  }

  increment(space: string, key: Data, options: IncrementOptions = {}): this {
    checkOptions(options, EXPIRY_OPTIONS, ['by']);
    return this.add(incrementOf(space, key, options));
  }

  touch(space: string, key: Data, expiry: Expiry = {}): this {
    checkOptions(expiry, EXPIRY_OPTIONS);
    return this.add(changeOf(space, key, { case: 'touch', value: true }, expiry));
  }

  delete(space: string, key: Data): this {
    return this.add(changeOf(space, key, { case: 'delete', value: true }));
  }

  /** Deletes a range, which needs a bound, or with `{ all: true }` every key of the space. */
  deleteRange(space: string, range: KeyRange | { all: true }): this {
    checkOptions(range, RANGE_OPTIONS, ['all']);
    const bounds = rangeOf(range as KeyRange);
    const bounded = Object.keys(bounds).length > 0;
    if ('all' in range ? bounded || (range.all as unknown) !== true : !bounded) throw new TypeError('a range delete needs start, end or prefix, or else { all: true }');
    return this.add(changeOf(space, '', { case: 'deleteRange', value: bounds }));
  }

  /** Deletes the sharding key's records in all spaces. */
  deleteAll(): this {
    return this.add({ action: { case: 'deleteAll', value: true } });
  }

  /** Applies the changes atomically and in order, or fails with `ConditionFailedError`. Each call is a new write. */
  async commit(options: WriteOptions = {}): Promise<TransactionResult> {
    checkOptions(options, WRITE_OPTIONS);
    const { counters, touched } = await this.send([...this.changes], options, [...this.conditions]);
    return { counters, touched };
  }

  private require(space: string, key: Data, check: pb.Condition['check']): this {
    this.conditions.push({ space: name('a space', space), key: keyOf(key), check });
    return this;
  }

  private add(change: WireChange): this {
    this.changes.push(change);
    return this;
  }
}
