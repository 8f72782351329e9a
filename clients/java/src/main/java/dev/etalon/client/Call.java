package dev.etalon.client;

import com.google.protobuf.Message;
import io.grpc.MethodDescriptor;
import io.grpc.Status.Code;
import java.util.concurrent.ThreadLocalRandom;

/**
 * One call across its attempts. It decides when to retry, and how the call ends. Only {@code abort}
 * is for other threads.
 */
final class Call {
  static final long NEVER = Long.MAX_VALUE / 4;
  private static final long MIN_BACKOFF_MS = 10;
  private static final long MAX_BACKOFF_MS = 500;
  // Files and routers do not change at one instant, so rejected credentials are tried for this
  // long.
  static final long REJECTION_GRACE_MS = 1000;
  private static final int MAX_REQUEST_BYTES = 8 << 20;

  /** Null if the call cannot write. */
  final Write write;

  /** The monotonic time at which the call fails, unless it makes progress. */
  long deadline;

  /**
   * Whether an attempt leaves a frozen router. Only one does, because a slow link makes every
   * router look frozen.
   */
  volatile boolean movable = true;

  private final Routers routers;
  private long backoffMs = MIN_BACKOFF_MS;
  private Secret.Login rejected;
  private long rejectedAt;
  private Failure last;
  private volatile boolean aborted;
  private Attempt<?> current;

  Call(Settings settings, Write write) {
    this.routers = settings.routers();
    this.write = write;
    deadline = now() + settings.timeoutMs();
  }

  /** Returns the monotonic time in milliseconds. */
  static long now() {
    return System.nanoTime() / 1_000_000;
  }

  /**
   * Starts an attempt, which ends by {@code end} at the latest. Returns null, or why it has not
   * been sent.
   */
  synchronized <Q extends Message, R> Failure send(
      MethodDescriptor<Q, R> method, Q request, long end, Attempt<R> attempt) {
    Arguments.checkSize("a request", request.getSerializedSize(), MAX_REQUEST_BYTES);
    checkAlive();
    Router.Channel channel = routers.pick();
    if (channel == null) {
      return Failure.unsent(Code.UNAVAILABLE, "", routers.problem());
    }
    current = attempt;
    attempt.start(
        channel,
        method,
        request,
        end,
        () -> {
          if (movable) {
            attempt.cancel();
          }
          movable = false;
        });
    return null;
  }

  /** Returns the time until the next attempt, or throws the call's error. */
  long backOff(Failure failure) {
    if (failure.lost() && write != null) {
      write.markLost();
    }
    if (failure.error().code() == Code.UNAUTHENTICATED && routers.hasSecret()) {
      String message = routers.onRejection(failure.error().getMessage());
      failure =
          new Failure(
              Failure.error(Code.UNAUTHENTICATED, failure.error().reason(), message),
              failure.lost(),
              failure.fromRouter());
      if (rejected != routers.login()) {
        rejected = routers.login();
        rejectedAt = now();
      } else if (now() - rejectedAt >= REJECTION_GRACE_MS) {
        throw errorFor(failure);
      }
    } else if (!failure.retryable()) {
      throw errorFor(failure);
    }
    // An attempt that the deadline has cut short says less than the one before it.
    if (last == null || failure.fromRouter() || now() < deadline - MIN_BACKOFF_MS) {
      last = failure;
    }
    checkAlive();
    long delayMs =
        Math.min(backoffMs + ThreadLocalRandom.current().nextLong(backoffMs), deadline - now() + 1);
    backoffMs = Math.min(2 * backoffMs, MAX_BACKOFF_MS / 2);
    return Math.max(delayMs, 0);
  }

  /** Forgets the failures so far. */
  void progressed() {
    last = null;
    rejected = null;
    movable = write == null;
  }

  void resetBackoff() {
    backoffMs = MIN_BACKOFF_MS;
  }

  EtalonException errorFor(Failure failure) {
    return write == null ? failure.error() : write.errorFor(failure);
  }

  synchronized void abort() {
    aborted = true;
    if (current != null) {
      current.cancel();
    }
  }

  /** Throws if the call was aborted, the client was closed, or the time has run out. */
  private void checkAlive() {
    if (aborted || routers.isClosed()) {
      throw errorFor(
          Failure.unsent(
              Code.CANCELLED, "", aborted ? "the call was cancelled" : "the client is closed"));
    }
    boolean expired = write != null && now() >= write.lastAttempt();
    if (now() < deadline && !expired) {
      return;
    }
    if (last != null && last.error().code() == Code.UNAUTHENTICATED) {
      throw errorFor(last);
    }
    String what =
        expired ? "the request ID has expired, or expires within 5 s" : "the deadline passed";
    String reason = last == null ? "" : last.error().reason();
    throw errorFor(
        Failure.unsent(
            Code.DEADLINE_EXCEEDED,
            reason.isEmpty() || reason.equals("OUTCOME_UNKNOWN") ? "DEADLINE_PASSED" : reason,
            last == null ? what : what + ". Last attempt: " + last.error().getMessage()));
  }
}
