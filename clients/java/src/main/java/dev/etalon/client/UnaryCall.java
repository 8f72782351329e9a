package dev.etalon.client;

import com.google.protobuf.Message;
import dev.etalon.client.internal.Wire;
import io.grpc.MethodDescriptor;
import io.grpc.Status.Code;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;

/** Retries a unary call, and completes with its result. Cancelling it ends the retries. */
final class UnaryCall<Q extends Message, R, T> extends CompletableFuture<T> {
  private final Call call;
  private final MethodDescriptor<Q, R> method;
  private final Function<Write, Q> request;
  private final Function<R, T> convert;

  private UnaryCall(
      Call call,
      MethodDescriptor<Q, R> method,
      Function<Write, Q> request,
      Function<R, T> convert) {
    this.call = call;
    this.method = method;
    this.request = request;
    this.convert = convert;
  }

  static <Q extends Message, R, T> CompletableFuture<T> read(
      Settings settings, MethodDescriptor<Q, R> method, Q request, Function<R, T> convert) {
    return new UnaryCall<>(new Call(settings, null), method, write -> request, convert).attempt();
  }

  static <Q extends Message, R, T> CompletableFuture<T> write(
      Settings settings,
      Wire.ShardingKey scope,
      MethodDescriptor<Q, R> method,
      Function<Wire.RequestId, Q> request,
      Function<R, T> convert) {
    Call call = new Call(settings, new Write(settings.requestId(), scope, settings.timeoutMs()));
    call.deadline = Math.min(call.deadline, call.write.lastAttempt());
    return new UnaryCall<>(call, method, write -> request.apply(write.wireId()), convert).attempt();
  }

  /** Waits for a call. An interrupt aborts it, and stays set. */
  static <T> T await(CompletableFuture<T> future) {
    try {
      try {
        return future.get();
      } catch (InterruptedException _) {
        Thread.currentThread().interrupt();
        if (!(future instanceof UnaryCall<?, ?, ?> unary)) {
          future.cancel(true);
          throw Failure.error(Code.CANCELLED, "", "the call was cancelled");
        }
        // Only the call knows whether a write may have been applied.
        unary.call.abort();
        return future.join();
      }
    } catch (ExecutionException | CompletionException e) {
      throw (RuntimeException) e.getCause().fillInStackTrace();
    }
  }

  @Override
  public boolean cancel(boolean mayInterrupt) {
    boolean cancelled = super.cancel(mayInterrupt);
    if (cancelled) {
      call.abort();
    }
    return cancelled;
  }

  private CompletableFuture<T> attempt() {
    try {
      Failure unsent = call.send(method, request.apply(call.write), call.deadline, new Listener());
      if (unsent != null) {
        settle(null, unsent);
      }
    } catch (RuntimeException e) {
      fail(e);
    }
    return this;
  }

  private void settle(R response, Failure failure) {
    Write write = call.write;
    try {
      if (write != null && (failure == null || failure.definitive())) {
        write.markAnswered();
      }
      if (failure == null) {
        finish();
        complete(convert.apply(response));
      } else if (write != null && write.correctClock(failure.error())) {
        attempt();
      } else {
        delayedExecutor(call.backOff(failure), TimeUnit.MILLISECONDS, Routers.WORKERS)
            .execute(this::attempt);
      }
    } catch (RuntimeException e) {
      fail(e);
    }
  }

  private void fail(RuntimeException error) {
    finish();
    completeExceptionally(error);
  }

  private void finish() {
    if (call.write != null) {
      call.write.finish();
    }
  }

  private final class Listener extends Attempt<R> {
    private R response;

    @Override
    void received(R message) {
      response = message;
    }

    @Override
    void ended(Failure failure) {
      settle(
          response,
          failure == null && response == null
              ? Failure.lost("the router sent no response")
              : failure);
    }
  }
}
