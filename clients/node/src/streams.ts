/** The calls that stream. Each resumes from its last token when the stream breaks. */
import type { DescMessage, MessageInitShape } from '@bufbuild/protobuf';
import { status as Code } from '@grpc/grpc-js';
import { Call, type Session, StreamBroken } from './call';
import { DeadlineExceededError } from './errors';
import { errorOf, Failure, hasCode } from './failure';
import * as pb from './generated/store_pb';
import { batchOf } from './results';
import type { CallOptions, ChangeBatch, WriteOptions } from './types';
import { Write } from './write';

// An idle watch responds every 5 s.
const WATCH_SILENCE_MS = 30_000;
const WATCH_OUTAGE_MS = 5000;
const CONFIRM_TIMEOUT_MS = 5000;

const Store = pb.Store.method;
export type Fields<Schema extends DescMessage> = Omit<MessageInitShape<Schema>, '$typeName' | '$unknown'>;

function brokenOrThrow(error: unknown): StreamBroken {
  if (error instanceof StreamBroken) return error;
  throw error;
}

export async function* scan(session: Session, request: Fields<typeof pb.ScanRequestSchema>, options: CallOptions): AsyncGenerator<pb.Record, void, undefined> {
  const call = new Call(session, options);
  const end = call.patienceMs === undefined ? call.deadline : Infinity;
  let { limit = 0n, resumeToken } = request;
  const isLast = (page: pb.ScanResponse): boolean => page.resumeToken.length === 0 || (limit > 0n && page.records.length >= limit);
  try {
    for (;;) {
      try {
        for await (const page of call.stream(Store.scan, { ...request, limit, resumeToken }, end, isLast)) {
          yield* page.records;
          if (limit > 0n) limit -= BigInt(page.records.length);
          resumeToken = page.resumeToken;
          call.progressed();
        }
        return;
      } catch (error) {
        await call.backOff(brokenOrThrow(error).failure);
      }
    }
  } finally {
    call.finish();
  }
}

export async function* mapCall(session: Session, request: Fields<typeof pb.MapCallRequestSchema>, options: WriteOptions): AsyncGenerator<pb.MapResult, void, undefined> {
  const call = new Call(session, options);
  try {
    const end = call.patienceMs === undefined ? call.deadline : Infinity;
    const write = (call.write = request.write ? new Write(options.requestId, () => 'map', options.timeoutMs ?? Infinity) : undefined);
    // Moving a write would limit it to the TTL of its ID, which a brief pause of a router must not do.
    call.movable = !write;
    // Whether another stream may have run buckets after the token. They would run again once the ID has expired.
    let overlaps = write?.mayBeApplied ?? false;
    let resumeToken: Uint8Array = new Uint8Array();
    for (let renew = true; renew;) {
      const start = resumeToken;
      const renewable = write !== undefined && write.ownsExpiry && !overlaps && end > write.lastAttempt;
      if (write && performance.now() >= write.lastAttempt) {
        throw call.errorFor(new Failure(errorOf(Code.DEADLINE_EXCEEDED, 'DEADLINE_PASSED', 'the request ID has expired, or expires within 5 s'), false));
      }
      try {
        renew = false;
        for await (const page of call.stream(Store.mapCall, { ...request, requestId: write?.wireId, resumeToken, renewable },
          Math.min(end, write && overlaps ? write.lastAttempt : Infinity), (page) => page.renew || page.resumeToken.length === 0)) {
          write?.markLost();
          yield* page.results;
          if (Buffer.compare(resumeToken, page.resumeToken) !== 0) call.progressed();
          resumeToken = page.resumeToken;
          renew = page.renew && resumeToken.length > 0;
        }
        if (renew && renewable) write.renew();
        if (renew && Buffer.compare(start, resumeToken) === 0) {
          await call.backOff(Failure.unavailable('the router asks for a new expiry without making progress. Check the clocks', false));
        }
      } catch (error) {
        const { failure, began } = brokenOrThrow(error);
        // Unless the router has rejected it as a whole, the call may have run on some buckets.
        const ran = began || failure.lost || (failure.fromRouter && !hasCode(failure.error, Code.INVALID_ARGUMENT, Code.OUT_OF_RANGE, Code.UNIMPLEMENTED));
        if (ran) write?.markLost();
        overlaps ||= ran;
        renew = true;
        await call.backOff(failure);
      }
    }
    write?.markAnswered();
  } finally {
    call.finish();
  }
}

export async function* watch(session: Session, request: Fields<typeof pb.WatchRequestSchema>, options: CallOptions): AsyncGenerator<ChangeBatch, never, undefined> {
  const call = new Call(session, options);
  let { resumeToken = new Uint8Array() } = request;
  try {
    for (;;) {
      try {
        try {
          for await (const response of call.stream(Store.watch, { ...request, resumeToken }, Infinity, () => false)) {
            [call.patienceMs, call.silenceMs, resumeToken] = [WATCH_OUTAGE_MS, WATCH_SILENCE_MS, response.resumeToken];
            yield batchOf(response);
            const confirmed = { ...request, resumeToken };
            // A later response asks again, so a failure does not matter.
            if (response.confirm) Call.unary(session, Store.confirmWatch, { timeoutMs: CONFIRM_TIMEOUT_MS }, () => confirmed).catch(() => undefined);
          }
        } catch (error) {
          const { failure, began } = brokenOrThrow(error);
          if (began) call.progressed();
          await call.backOff(failure);
        }
      } catch (error) {
        if (call.silenceMs === undefined || !(error instanceof DeadlineExceededError)) throw error;
        yield { events: [], token: Buffer.from(resumeToken), unavailableShards: [], droppedSpaces: [], outage: error };
        call.progressed();
      }
    }
  } finally {
    call.finish();
  }
}
