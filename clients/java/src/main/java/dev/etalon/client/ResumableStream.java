package dev.etalon.client;

import com.google.protobuf.Message;
import io.grpc.MethodDescriptor;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;

/**
 * A call that streams, and resumes from its last token when the stream breaks. It reads only as
 * fast as the application.
 */
abstract class ResumableStream<Q extends Message, R, T> implements Cursor.Source<T> {
  final Call call;

  /** The monotonic time at which the router must stop. */
  final long end;

  /**
   * The time that is allowed without progress, or {@code NEVER} if progress does not extend the
   * deadline.
   */
  long patienceMs;

  /** Whether the last message has made progress. */
  boolean advanced;

  boolean complete;
  private final MethodDescriptor<Q, R> method;
  private Listener stream;

  ResumableStream(Settings settings, MethodDescriptor<Q, R> method, Write write) {
    this.method = method;
    call = new Call(settings, write);
    end = settings.limitsIterations() ? call.deadline : Call.NEVER;
    patienceMs = settings.limitsIterations() ? Call.NEVER : settings.timeoutMs();
    advanced = write == null; // The time until the iteration begins does not count either.
  }

  /** Returns the request for the next stream. */
  abstract Q request();

  abstract List<T> accept(R message);

  long streamEnd() {
    return end;
  }

  long silenceMs() {
    return call.deadline - Call.now();
  }

  /**
   * Waits until the next stream may start. {@code began} is whether this one has delivered a
   * message.
   */
  void onBroken(Failure failure, boolean began) {
    try {
      Thread.sleep(call.backOff(failure));
    } catch (InterruptedException _) {
      interrupted();
    }
  }

  @Override
  public List<T> fetch() {
    // The time that the application has taken for the last message does not count.
    if (advanced) {
      progressed();
    }
    while (!complete) {
      Listener reading = stream == null ? new Listener() : stream;
      Failure failure = stream == null ? call.send(method, request(), streamEnd(), reading) : null;
      if (failure == null) {
        stream = reading;
        R message = reading.next();
        if (message != null) {
          // Streams that break right after their first message must back off too.
          if (reading.messages++ > 0) {
            call.resetBackoff();
          }
          reading.requestNext();
          return accept(message);
        }
        failure = reading.failure;
      }
      stream = null;
      if (failure != null) {
        onBroken(failure, reading.messages > 0);
      } else if (reading.messages == 0 && method != Methods.WATCH) {
        complete = true; // Nothing was selected.
      } else {
        onBroken(Failure.lost("the router ended the stream early"), true);
      }
    }
    return null;
  }

  @Override
  public void close() {
    // The router would count a cancelled stream as failed.
    if (!complete) {
      call.abort();
    }
  }

  /** Starts another stream after one that the router has ended as planned. */
  void restart() {
    stream = null;
  }

  void progressed() {
    advanced = false;
    if (patienceMs != Call.NEVER) {
      call.deadline = Call.now() + patienceMs;
    }
    call.progressed();
  }

  private void interrupted() {
    Thread.currentThread().interrupt();
    call.abort();
  }

  private final class Listener extends Attempt<R> {
    // gRPC delivers only the messages that were requested, so this holds one at most, and then the
    // end.
    private final BlockingQueue<Optional<R>> events = new LinkedBlockingQueue<>();
    private volatile Failure failure;
    private long messages;

    @Override
    void received(R message) {
      events.add(Optional.of(message));
    }

    @Override
    void ended(Failure cause) {
      failure = cause;
      events.add(Optional.empty());
    }

    /** Returns null at the end of the stream. */
    R next() {
      try {
        Optional<R> event = events.poll(silenceMs(), TimeUnit.MILLISECONDS);
        if (event != null) {
          return event.orElse(null);
        }
      } catch (InterruptedException _) {
        interrupted();
      }
      failure = Failure.lost("the router did not respond");
      cancel();
      return null;
    }
  }
}
