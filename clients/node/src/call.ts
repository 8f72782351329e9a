/** One call across its attempts. It decides when to retry, and how the call ends. */
import { setMaxListeners } from 'node:events';
import { create, type DescMessage, fromBinary, type MessageInitShape, type MessageShape, toBinary } from '@bufbuild/protobuf';
import { status as Code, type StatusObject } from '@grpc/grpc-js';
import { bufferOf, checkSize, positive } from './arguments';
import { OutcomeUnknownError } from './errors';
import { errorOf, Failure, hasCode } from './failure';
import { type Channel, unchanged } from './router';
import type { Routers } from './routers';
import type { Login } from './secret';
import type { CallOptions, WriteOptions } from './types';
import { Write } from './write';

const MIN_BACKOFF_MS = 10;
const MAX_BACKOFF_MS = 500;
// Files and routers do not change at one instant, so rejected credentials are tried for this long.
const REJECTION_GRACE_MS = 1000;
const MAX_REQUEST_BYTES = 8 << 20;

/** What all calls of a client share. */
export interface Session {
  readonly routers: Routers;
  readonly timeoutMs: number;
  readonly calls: Set<Call>;
  closed: boolean;
}

export interface Method<Input extends DescMessage, Output extends DescMessage> {
  name: string;
  input: Input;
  output: Output;
}

function encode<Input extends DescMessage>(input: Input, request: MessageInitShape<Input>): Buffer {
  return checkSize('a request', bufferOf(toBinary(input, create(input, request))), MAX_REQUEST_BYTES);
}

export class Call {
  write: Write | undefined;
  /** The monotonic time at which the call fails, unless it makes progress. */
  deadline: number;
  /** The time that is allowed without progress. Undefined if progress does not extend the deadline. */
  patienceMs: number | undefined;
  /** For a watch that has begun: how long an open stream may be silent, whatever the deadline is. */
  silenceMs: number | undefined;
  /** Whether an attempt leaves a frozen router. Only one does, because a slow link makes every router look frozen. */
  movable = true;
  private readonly signal: AbortSignal | undefined;
  private backoffMs = MIN_BACKOFF_MS;
  private last: Failure | undefined;
  private rejected: { login: Login; since: number } | undefined;
  /** Ends the current attempt or pause. */
  private stop: (() => void) | undefined;

  /** The caller must call `finish`. */
  constructor(private readonly session: Session, options: CallOptions) {
    const timeoutMs = options.timeoutMs === undefined ? session.timeoutMs : positive('timeoutMs', options.timeoutMs);
    this.deadline = performance.now() + timeoutMs;
    this.patienceMs = options.timeoutMs === undefined ? timeoutMs : undefined;
    this.signal = options.signal;
    if (this.signal) {
      setMaxListeners(0, this.signal);
      this.signal.addEventListener('abort', this.interrupt);
    }
    session.calls.add(this);
  }

  /** Runs a unary call. With a `scope`, it is a write, and `request` must include the request ID of its argument. */
  static async unary<Input extends DescMessage, Output extends DescMessage>(
    session: Session, method: Method<Input, Output>, options: WriteOptions, request: (write?: Write) => MessageInitShape<Input>, scope?: () => string,
  ): Promise<MessageShape<Output>> {
    const call = new Call(session, options);
    try {
      if (scope) call.write = new Write(options.requestId, scope, options.timeoutMs ?? session.timeoutMs);
      call.deadline = Math.min(call.deadline, call.write?.lastAttempt ?? Infinity);
      for (let body = encode(method.input, request(call.write)); ;) {
        const channel = call.pick();
        const outcome = channel instanceof Failure ? channel : await call.attempt(channel, method.name, body);
        if (outcome instanceof Failure && call.write?.correctClock(outcome)) {
          body = encode(method.input, request(call.write));
          continue;
        }
        if (!(outcome instanceof Failure) || outcome.definitive) call.write?.markAnswered();
        if (!(outcome instanceof Failure)) return fromBinary(method.output, outcome);
        await call.backOff(outcome);
      }
    } finally {
      call.finish();
    }
  }

  /**
   * Yields the messages of one stream, up to the one that `isLast`. Throws StreamBroken if the stream ends before that.
   * `end` is the monotonic time at which the router must stop.
   */
  async *stream<Input extends DescMessage, Output extends DescMessage>(
    method: Method<Input, Output>, request: MessageInitShape<Input>, end: number, isLast: (message: MessageShape<Output>) => boolean,
  ): AsyncGenerator<MessageShape<Output>, void, undefined> {
    const body = encode(method.input, request);
    const channel = this.pick();
    if (channel instanceof Failure) throw new StreamBroken(channel, false);
    const options = end === Infinity ? {} : { deadline: Date.now() + end - performance.now() };
    const stream = channel.client.makeServerStreamRequest(pathOf(method.name), unchanged, unchanged, body, channel.router.metadata, options);
    const release = this.begin(channel, stream, method.name !== 'Watch');
    stream.on('error', () => undefined).on('status', release);
    const messages = stream[Symbol.asyncIterator]() as AsyncIterator<Buffer, undefined>;
    let [received, complete] = [0, false];
    try {
      while (!complete) {
        // gRPC has buffered further messages, which cancelling does not discard.
        this.checkWanted();
        const timer = setTimeout(() => { stream.cancel(); }, this.silenceMs ?? Math.max(this.deadline - performance.now(), 0));
        const { value } = await messages.next().catch((error: unknown) => {
          throw new StreamBroken(this.failureOf(channel, error as StatusObject), received > 0);
        }).finally(() => { clearTimeout(timer); });
        if (!value && received === 0 && method.name !== 'Watch') return; // Nothing was selected.
        if (!value) throw new StreamBroken(Failure.unavailable('the router ended the stream early', true), true);
        channel.router.onResponse();
        // Streams that break right after their first message must back off too.
        if (received++ > 0) this.backoffMs = MIN_BACKOFF_MS;
        const message = fromBinary(method.output, value);
        complete = isLast(message);
        yield message;
      }
    } finally {
      // The router would count a cancelled stream as failed.
      if (!complete) stream.cancel();
      void messages.next().catch(() => undefined);
    }
  }

  /** The time that the application takes for a message does not count, so this follows it. */
  progressed(): void {
    if (this.patienceMs !== undefined) this.deadline = performance.now() + this.patienceMs;
    this.last = this.rejected = undefined;
    this.movable = !this.write;
  }

  /** Waits until the next attempt, or throws the call's error. */
  async backOff(failure: Failure): Promise<void> {
    if (failure.lost) this.write?.markLost();
    const { routers } = this.session;
    if (hasCode(failure.error, Code.UNAUTHENTICATED) && routers.secret) {
      routers.refresh(true);
      failure.error.message = [`the router rejects the Secret in ${routers.secret.directory}`, failure.error.message, routers.secret.problem]
        .filter(Boolean).join(': ');
      if (this.rejected?.login !== routers.login) this.rejected = { login: routers.login, since: performance.now() };
      if (performance.now() - this.rejected.since >= REJECTION_GRACE_MS) throw this.errorFor(failure);
    } else if (!failure.retryable) {
      throw this.errorFor(failure);
    }
    // An attempt that the deadline has cut short says less than the one before it.
    if (!this.last || failure.fromRouter || performance.now() < this.deadline - MIN_BACKOFF_MS) this.last = failure;
    this.checkAlive();
    const delayMs = Math.min(this.backoffMs * (1 + Math.random()), this.deadline - performance.now() + 1);
    this.backoffMs = Math.min(2 * this.backoffMs, MAX_BACKOFF_MS / 2);
    await new Promise<void>((resolve) => {
      const timer = setTimeout(resolve, Math.max(delayMs, 0));
      this.stop = () => { clearTimeout(timer); resolve(); };
    });
  }

  errorFor(failure: Failure): Error {
    return this.write?.errorFor(failure) ?? failure.error;
  }

  readonly interrupt = (): void => this.stop?.();

  finish(): void {
    this.signal?.removeEventListener('abort', this.interrupt);
    this.session.calls.delete(this);
    this.write?.finish();
  }

  /** Throws if the call was aborted or the client was closed. */
  private checkWanted(): void {
    if (this.signal?.aborted) {
      const error = this.errorFor(new Failure(errorOf(Code.CANCELLED, '', 'the call was aborted'), false));
      throw error instanceof OutcomeUnknownError ? Object.assign(error, { cause: this.signal.reason as unknown }) : this.signal.reason;
    }
    if (this.session.closed) throw this.errorFor(new Failure(errorOf(Code.CANCELLED, '', 'the client is closed'), false));
  }

  /** Also throws if the time has run out. */
  private checkAlive(): void {
    this.checkWanted();
    if (performance.now() < this.deadline) return;
    const { last } = this;
    if (last && hasCode(last.error, Code.UNAUTHENTICATED)) throw this.errorFor(last);
    const what = this.write && performance.now() >= this.write.lastAttempt ? 'the request ID has expired, or expires within 5 s' : 'the deadline passed';
    const reason = last?.error.reason && last.error.reason !== 'OUTCOME_UNKNOWN' ? last.error.reason : 'DEADLINE_PASSED';
    throw this.errorFor(new Failure(errorOf(Code.DEADLINE_EXCEEDED, reason, last ? `${what}. Last attempt: ${last.error.message}` : what), false));
  }

  private pick(): Channel | Failure {
    this.checkAlive();
    const channel = this.session.routers.pick();
    return typeof channel === 'string' ? Failure.unavailable(channel, false) : channel;
  }

  private attempt(channel: Channel, method: string, body: Buffer): Promise<Buffer | Failure> {
    return new Promise((resolve) => {
      const options = { deadline: Date.now() + this.deadline - performance.now() };
      const rpc = withoutStack(() => channel.client.makeUnaryRequest(pathOf(method), unchanged, unchanged, body, channel.router.metadata, options, (error, response) => {
        release();
        if (!error) channel.router.onResponse();
        resolve(error ? this.failureOf(channel, error) : response ?? Buffer.alloc(0));
      }));
      const release = this.begin(channel, rpc, true);
    });
  }

  private begin(channel: Channel, rpc: { cancel(): void }, prompt: boolean): () => void {
    this.stop = () => { rpc.cancel(); };
    const leave = (): void => {
      if (this.movable) rpc.cancel();
      this.movable = false;
    };
    return this.session.routers.begin(channel, { prompt, leave });
  }

  private failureOf(channel: Channel, status: StatusObject): Failure {
    const failure = Failure.of(status);
    if (failure.fromRouter) channel.router.onResponse();
    return status.code === Code.CANCELLED && !failure.fromRouter ? Failure.unavailable(`${channel.router.target} did not respond`, true) : failure;
  }
}

/** Ends `Call.stream` before its last message. The application never sees it. */
export class StreamBroken extends Error {
  constructor(readonly failure: Failure, /** Whether the stream has delivered a message. */ readonly began: boolean) {
    super(failure.error.message);
  }
}

/** gRPC captures a stack for every call, which is costly, and this client never shows it. */
function withoutStack<T>(start: () => T): T {
  const limit = Error.stackTraceLimit;
  Reflect.set(Error, 'stackTraceLimit', 0);
  try {
    return start();
  } finally {
    Reflect.set(Error, 'stackTraceLimit', limit);
  }
}

function pathOf(method: string): string {
  return `/etalon.api.v1.Store/${method}`;
}
