/** The errors of failed calls. An argument that is wrong in itself is a `TypeError` or a `RangeError` instead. */
import type { RequestId } from './request-id';
import type { MapResult } from './types';

/** A failed call. Decide on the class or on `reason`, because the message may change between versions. */
export class EtalonError extends Error {
  constructor(
    /** The gRPC status code. */
    readonly code: number,
    /** The specific cause, such as `DISK_FULL`. It may be empty. */
    readonly reason: string,
    message: string,
    readonly metadata: Readonly<Record<string, string | undefined>> = {},
  ) {
    super(message);
    this.name = new.target.name;
  }
}

/** `insert` found a record. */
export class KeyExistsError extends EtalonError {}
/** `update` found no record. */
export class KeyNotFoundError extends EtalonError {}
/** A condition of a transaction is false. Nothing changed. */
export class ConditionFailedError extends EtalonError {
  /** The position of that condition. */
  readonly index = Number(this.metadata.condition ?? 0);
}
/** An increment found a value that is no decimal 64-bit integer. Nothing changed. */
export class NotANumberError extends EtalonError {}
/** The result of an increment would not fit into 64 bits. Nothing changed. */
export class CounterOverflowError extends EtalonError {}
/** A stored function raised or returned an error. Nothing changed. */
export class FunctionFailedError extends EtalonError {
  /** The code that the function gave, such as `INSUFFICIENT_FUNDS`. */
  readonly functionCode = this.metadata.code;
  /** The Lua stack, if the function raised the error. */
  readonly traceback = this.metadata.traceback;
}
/** A stored function exceeded a limit of its sandbox. Nothing changed. */
export class FunctionLimitError extends EtalonError {}
/** The collection has no stored function of this name. */
export class UnknownFunctionError extends EtalonError {}
/** The collection has no space of this name. */
export class UnknownSpaceError extends EtalonError {}
/** The request or its result exceeds a size limit. */
export class TooLargeError extends EtalonError {}
/** The router rejects the request, for example because its sharding key has the wrong type. */
export class InvalidArgumentError extends EtalonError {}
/** The routers require credentials, or reject those in the Secret. */
export class UnauthenticatedError extends EtalonError {}
/** The user lacks a grant that the call needs. */
export class PermissionDeniedError extends EtalonError {}
/** The changes after a watch's token are no longer kept. Take a new token and scan again. */
export class CursorExpiredError extends EtalonError {}
/** Records have changed without events, for example by a recovery. Take a new token and scan again. */
export class HistoryChangedError extends EtalonError {}
/** The collection has no change feed. `spec.changes` turns it on. */
export class ChangesDisabledError extends EtalonError {}
/** The call timed out. If it was a write, it was not applied. */
export class DeadlineExceededError extends EtalonError {}
/** A write may or may not have been applied. Repeating the call with `requestId` never applies it twice. */
export class OutcomeUnknownError extends EtalonError {
  /** What `mapWrite` had received when it failed. */
  results: MapResult<unknown>[] = [];

  constructor(code: number, message: string, readonly requestId: RequestId) {
    super(code, 'OUTCOME_UNKNOWN', message);
  }
}
