/** What the failure of one attempt means. */
import { fromBinary } from '@bufbuild/protobuf';
import { status as Code, type StatusObject } from '@grpc/grpc-js';
import * as errors from './errors';
import { ErrorInfoSchema, StatusSchema } from './generated/status_details_pb';

type ErrorClasses = Partial<Record<string | number, typeof errors.EtalonError>>;

// The shard looks up the request ID before it produces these, so they are also the result of all earlier attempts.
const RESULTS: ErrorClasses = {
  KEY_EXISTS: errors.KeyExistsError,
  KEY_NOT_FOUND: errors.KeyNotFoundError,
  CONDITION_FAILED: errors.ConditionFailedError,
  NOT_A_NUMBER: errors.NotANumberError,
  COUNTER_OVERFLOW: errors.CounterOverflowError,
  FUNCTION_FAILED: errors.FunctionFailedError,
  FUNCTION_LIMIT: errors.FunctionLimitError,
};
const BY_REASON_OR_CODE: ErrorClasses = {
  ...RESULTS,
  UNKNOWN_FUNCTION: errors.UnknownFunctionError,
  UNKNOWN_SPACE: errors.UnknownSpaceError,
  TOO_LARGE: errors.TooLargeError,
  CURSOR_EXPIRED: errors.CursorExpiredError,
  HISTORY_CHANGED: errors.HistoryChangedError,
  CHANGES_DISABLED: errors.ChangesDisabledError,
  [Code.INVALID_ARGUMENT]: errors.InvalidArgumentError,
  [Code.OUT_OF_RANGE]: errors.InvalidArgumentError,
  [Code.DEADLINE_EXCEEDED]: errors.DeadlineExceededError,
  [Code.UNAUTHENTICATED]: errors.UnauthenticatedError,
  [Code.PERMISSION_DENIED]: errors.PermissionDeniedError,
};

export function errorOf(code: number, reason: string, message: string, metadata?: Record<string, string>): errors.EtalonError {
  return new (BY_REASON_OR_CODE[reason] ?? BY_REASON_OR_CODE[code] ?? errors.EtalonError)(code, reason, message, metadata);
}

export function hasCode(error: { code: number }, ...codes: Code[]): boolean {
  return (codes as number[]).includes(error.code);
}

export class Failure {
  constructor(
    readonly error: errors.EtalonError,
    /** Whether the attempt may have been applied. */
    readonly lost: boolean,
    /** Whether the router has sent it, and not gRPC or a proxy. */
    readonly fromRouter = false,
  ) {}

  static unavailable(message: string, lost: boolean): Failure {
    return new Failure(errorOf(Code.UNAVAILABLE, '', message), lost);
  }

  static of(status: StatusObject): Failure {
    const info = errorInfoOf(status);
    const reason = info?.reason ?? '';
    const missing = status.code === Code.UNIMPLEMENTED && !reason;
    const message = missing ? 'the router lacks this call. Scans and writes need version 0.3.0, and watches 0.4.0' : status.details;
    // A router that rejects credentials sets the second trailer. One that cuts a running call sets neither.
    const fromRouter = info !== undefined || status.metadata.get('etalon-status-bin').length > 0;
    const lost = (!fromRouter && !missing) || reason === 'OUTCOME_UNKNOWN' || hasCode(status, Code.CANCELLED, Code.INTERNAL, Code.UNKNOWN)
      || (hasCode(status, Code.UNAVAILABLE, Code.DEADLINE_EXCEEDED) && ['', 'DEADLINE_PASSED'].includes(reason));
    return new Failure(errorOf(status.code, reason, message, info?.metadata), lost, fromRouter);
  }

  get retryable(): boolean {
    // gRPC reports a stream that was reset as INTERNAL.
    return hasCode(this.error, Code.UNAVAILABLE, Code.ABORTED, Code.CANCELLED, Code.DEADLINE_EXCEEDED)
      || this.error.reason === 'OVERLOADED' || (hasCode(this.error, Code.INTERNAL) && !this.error.reason);
  }

  /** Whether this is the result of the write. */
  get definitive(): boolean {
    return this.error.reason in RESULTS;
  }

  /** Whether this blames the request or the user, and not the moment at which it was sent. */
  get rejectsRequest(): boolean {
    return hasCode(this.error, Code.INVALID_ARGUMENT, Code.OUT_OF_RANGE, Code.NOT_FOUND, Code.FAILED_PRECONDITION,
      Code.UNIMPLEMENTED, Code.UNAUTHENTICATED, Code.PERMISSION_DENIED);
  }
}

function errorInfoOf(status: StatusObject): { reason: string; metadata: Record<string, string> } | undefined {
  const [bytes] = status.metadata.get('grpc-status-details-bin');
  try {
    return fromBinary(StatusSchema, bytes as Buffer).details
      .filter((detail) => detail.typeUrl.endsWith('/google.rpc.ErrorInfo'))
      .map((detail) => fromBinary(ErrorInfoSchema, detail.value))
      .find((info) => info.domain === 'etalon.dev');
  } catch {
    return undefined; // There are no details, or they are a proxy's.
  }
}
