package dev.etalon.client;

import io.grpc.ClientCall;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;

/** One gRPC call to one router. */
abstract class Attempt<R> extends ClientCall.Listener<R> {
  /** Whether the router owes it a prompt response. A watch may be idle. */
  volatile boolean prompt;

  /** Runs when the router has stopped responding. */
  volatile Runnable leave;

  private volatile Router.Channel channel;
  private ClientCall<?, R> rpc;

  abstract void received(R message);

  /** The failure is null after a success. */
  abstract void ended(Failure failure);

  synchronized <Q> void start(
      Router.Channel picked,
      MethodDescriptor<Q, R> method,
      Q request,
      long end,
      Runnable onFreeze) {
    channel = picked;
    leave = onFreeze;
    prompt = method != Methods.WATCH;
    channel.attempts.add(this);
    rpc = channel.start(method, request, end, this);
  }

  synchronized void requestNext() {
    rpc.request(1);
  }

  synchronized void cancel() {
    rpc.cancel("the router did not respond", null);
  }

  @Override
  public final void onMessage(R message) {
    channel.router().onResponse();
    received(message);
  }

  @Override
  public final void onClose(Status status, Metadata trailers) {
    channel.attempts.remove(this);
    Failure failure = status.isOk() ? null : Failure.of(status, trailers);
    if (failure != null && failure.fromRouter()) {
      channel.router().onResponse();
    }
    ended(failure);
  }
}
