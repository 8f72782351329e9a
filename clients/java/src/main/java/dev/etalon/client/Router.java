package dev.etalon.client;

import com.google.protobuf.Empty;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.ConnectivityState;
import io.grpc.Context;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.netty.shaded.io.grpc.netty.NettyChannelBuilder;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;

/** The gRPC channels to one router. */
final class Router {
  // A router accepts 1,024 calls on a connection. More must not queue behind those that wait for
  // one shard.
  private static final int CALLS_PER_CHANNEL = 1000;
  private static final int MAX_CHANNELS = 4;
  private static final long PROBE_INTERVAL_MS = 200;
  private static final long PROBE_TIMEOUT_MS = 2000;
  // gRPC would wait without end for a peer that accepts a connection and then stays silent.
  private static final long CONNECT_TIMEOUT_MS = 10_000;

  final InetSocketAddress address;
  final List<Channel> channels = new CopyOnWriteArrayList<>();
  final AtomicLong responses = new AtomicLong();
  volatile boolean suspended;

  /** Why the last probe failed. */
  volatile String problem = "";

  private final Secret.Login login;
  private final AtomicLong nextProbe = new AtomicLong(Call.now());
  private boolean closed;

  Router(InetSocketAddress address, Secret.Login login) {
    this.address = address;
    this.login = login;
    channels.add(new Channel());
  }

  /** Returns a connected channel with room for a call, or null. The others connect meanwhile. */
  Channel readyChannel() {
    for (Channel channel : channels) {
      if (channel.hasRoom() && channel.isReady()) {
        return channel;
      }
      if (Call.now() - channel.unreadySince >= CONNECT_TIMEOUT_MS) {
        replace(channel);
      }
    }
    addChannelIfFull();
    return null;
  }

  void onResponse() {
    responses.incrementAndGet();
    suspended = false;
  }

  /** Sends a health check, unless one is in flight or has just ended. */
  void probe() {
    long due = nextProbe.get();
    if (Call.now() < due || !nextProbe.compareAndSet(due, Call.NEVER)) {
      return;
    }
    // By itself, gRPC waits for up to two minutes before it connects again.
    channels.forEach(channel -> channel.grpc.resetConnectBackoff());
    channels
        .getFirst()
        .start(
            Methods.HEALTH,
            Empty.getDefaultInstance(),
            Call.now() + PROBE_TIMEOUT_MS,
            new ClientCall.Listener<>() {
              @Override
              public void onClose(Status status, Metadata trailers) {
                Failure failure = status.isOk() ? null : Failure.of(status, trailers);
                problem = failure == null ? "" : address + ": " + failure.error().getMessage();
                if (failure == null || failure.fromRouter()) {
                  onResponse();
                }
                nextProbe.set(Call.now() + PROBE_INTERVAL_MS);
              }
            });
  }

  Stream<Attempt<?>> attempts() {
    return channels.stream().flatMap(channel -> channel.attempts.stream());
  }

  /** Accepts no more calls. Those in flight continue unless {@code now}. */
  synchronized void close(boolean now) {
    closed = true;
    channels.stream()
        .map(channel -> channel.grpc)
        .forEach(now ? ManagedChannel::shutdownNow : ManagedChannel::shutdown);
  }

  boolean isTerminated() {
    return channels.stream().allMatch(channel -> channel.grpc.isTerminated());
  }

  private synchronized void replace(Channel stalled) {
    if (!closed && channels.contains(stalled)) {
      channels.set(channels.indexOf(stalled), new Channel()).grpc.shutdownNow();
    }
  }

  private synchronized void addChannelIfFull() {
    if (!closed
        && channels.size() < MAX_CHANNELS
        && channels.stream().noneMatch(Channel::hasRoom)) {
      channels.add(new Channel());
    }
  }

  /** One connection. */
  final class Channel {
    final Set<Attempt<?>> attempts = ConcurrentHashMap.newKeySet();
    private final ManagedChannel grpc;
    private volatile long unreadySince = Call.NEVER;

    Channel() {
      // A ping waits behind a window of bytes, which must arrive within its timeout on a slow link.
      NettyChannelBuilder builder =
          NettyChannelBuilder.forAddress(address, login.credentials())
              .executor(Routers.WORKERS)
              .disableRetry()
              .maxInboundMessageSize(64 << 20)
              .flowControlWindow(256 << 10)
              .keepAliveTime(10, TimeUnit.SECONDS)
              .keepAliveTimeout(15, TimeUnit.SECONDS);
      grpc =
          (login.serverName() == null ? builder : builder.overrideAuthority(login.serverName()))
              .build();
      grpc.getState(true);
    }

    Router router() {
      return Router.this;
    }

    boolean isReady() {
      boolean ready = grpc.getState(true) == ConnectivityState.READY;
      unreadySince = ready ? Call.NEVER : Math.min(unreadySince, Call.now());
      return ready;
    }

    boolean hasRoom() {
      return attempts.size() < CALLS_PER_CHANNEL;
    }

    <Q, R> ClientCall<Q, R> start(
        MethodDescriptor<Q, R> method, Q request, long end, ClientCall.Listener<R> listener) {
      CallOptions options =
          end == Call.NEVER
              ? CallOptions.DEFAULT
              : CallOptions.DEFAULT.withDeadlineAfter(end - Call.now(), TimeUnit.MILLISECONDS);
      // In a gRPC service, the current context would otherwise cancel the first attempt and no
      // other.
      Context previous = Context.ROOT.attach();
      try {
        ClientCall<Q, R> rpc = grpc.newCall(method, options);
        rpc.start(listener, login.headers());
        rpc.request(1);
        rpc.sendMessage(request);
        rpc.halfClose();
        return rpc;
      } finally {
        Context.ROOT.detach(previous);
      }
    }
  }
}
