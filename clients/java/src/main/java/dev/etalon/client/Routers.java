package dev.etalon.client;

import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The routers of a client. It follows DNS and the Secret. */
final class Routers {
  /** Runs retries and whatever may block, so that the application's callbacks cannot delay them. */
  static final Executor WORKERS = Executors.newCachedThreadPool(Routers::daemon);

  private static final long SECRET_INTERVAL_MS = 1000;
  private static final long DNS_INTERVAL_MS = 5000;
  // After a rejected login, and while no router is reachable.
  private static final long URGENT_INTERVAL_MS = 200;
  private static final Pattern ADDRESS =
      Pattern.compile("(\\[[0-9A-Fa-f:.]+]|[\\w.-]+):([1-9][0-9]{0,4})");

  private final Secret secret;
  private final List<Address> addresses;
  private final List<Router> retired = new ArrayList<>();
  private final ScheduledExecutorService timer =
      Executors.newSingleThreadScheduledExecutor(Routers::daemon);
  private final AtomicInteger next = new AtomicInteger(ThreadLocalRandom.current().nextInt());
  private final AtomicLong secretReadAt = new AtomicLong(Call.now());
  private Secret.Login login;
  private volatile List<Router> routers = List.of();
  private volatile boolean closed;

  private static final class Address {
    final String host;
    final int port;
    final AtomicLong lookedUpAt = new AtomicLong(-Call.NEVER);
    volatile List<InetSocketAddress> found = List.of(); // By the last lookup that succeeded.
    volatile String problem = "";

    Address(String text) {
      Matcher match = ADDRESS.matcher(text);
      Arguments.require(
          match.matches() && Integer.parseInt(match.group(2)) <= 65_535,
          "an address must be HOST:PORT, not " + text);
      host = match.group(1);
      port = Integer.parseInt(match.group(2));
    }
  }

  Routers(String listed, Path secretDirectory) {
    secret = secretDirectory == null ? null : new Secret(secretDirectory);
    login = secret == null ? Secret.Login.PLAINTEXT : secret.load();
    String text = listed.isBlank() && secret != null ? secret.addresses() : listed;
    addresses =
        Arrays.stream(text.split("[\\s,]+"))
            .filter(one -> !one.isEmpty())
            .map(Address::new)
            .toList();
    Arguments.require(
        !addresses.isEmpty(), "a client needs addresses, or a Secret with the file address");
    refresh(false);
    FreezeDetector detector = new FreezeDetector();
    timer.scheduleWithFixedDelay(
        () -> detector.tick(routers),
        FreezeDetector.TICK_MS,
        FreezeDetector.TICK_MS,
        TimeUnit.MILLISECONDS);
  }

  /**
   * Returns a connected channel, or null. So an attempt that fails here has certainly not been
   * sent.
   */
  Router.Channel pick() {
    refresh(false);
    List<Router> all = routers;
    Router.Channel fallback = null;
    for (int i = 0, first = next.getAndIncrement(); i < all.size(); i++) {
      Router router = all.get(Math.floorMod((long) first + i, all.size()));
      Router.Channel channel = router.readyChannel();
      if (channel != null && !router.suspended) {
        return channel;
      }
      router.probe();
      fallback = fallback == null ? channel : fallback;
    }
    if (fallback == null) {
      refresh(true);
    }
    return fallback;
  }

  /** Returns why there is no channel. */
  String problem() {
    String problems =
        Stream.of(
                addresses.stream().map(one -> one.problem),
                routers.stream().map(one -> one.problem),
                Stream.ofNullable(secret).map(one -> one.problem))
            .flatMap(one -> one)
            .filter(one -> !one.isEmpty())
            .limit(3)
            .collect(Collectors.joining("; "));
    return "no router is reachable, or has room for a call: "
        + (problems.isEmpty() ? "still connecting" : problems);
  }

  synchronized Secret.Login login() {
    return login;
  }

  boolean hasSecret() {
    return secret != null;
  }

  /** Reads the Secret again if that is due, and returns the router's message with its context. */
  String onRejection(String message) {
    synchronized (secret) {
      // A read that a worker has claimed may be late, and the call must not give up before it.
      if (claim(secretReadAt, URGENT_INTERVAL_MS) || secretReadAt.get() == Call.NEVER) {
        readSecret();
      }
    }
    return "the router rejects the Secret in "
        + secret.directory
        + ": "
        + message
        + (secret.problem.isEmpty() ? "" : ": " + secret.problem);
  }

  boolean isClosed() {
    return closed;
  }

  synchronized void close() {
    closed = true;
    timer.shutdownNow();
    update(login);
    retired.forEach(router -> router.close(true));
  }

  private void refresh(boolean urgent) {
    if (secret != null && claim(secretReadAt, urgent ? URGENT_INTERVAL_MS : SECRET_INTERVAL_MS)) {
      WORKERS.execute(this::readSecret);
    }
    for (Address address : addresses) {
      if (claim(address.lookedUpAt, urgent ? URGENT_INTERVAL_MS : DNS_INTERVAL_MS)) {
        WORKERS.execute(() -> lookUp(address));
      }
    }
  }

  /**
   * Returns whether a task is due. It is not due again until it has set the time at which it was
   * done.
   */
  private static boolean claim(AtomicLong doneAt, long intervalMs) {
    long last = doneAt.get();
    return Call.now() - last >= intervalMs && doneAt.compareAndSet(last, Call.NEVER);
  }

  private void readSecret() {
    synchronized (secret) {
      try {
        update(secret.load());
      } finally {
        secretReadAt.set(Call.now());
      }
    }
  }

  private void lookUp(Address address) {
    try {
      address.found =
          Arrays.stream(InetAddress.getAllByName(address.host))
              .map(ip -> new InetSocketAddress(ip, address.port))
              .toList();
      address.problem = "";
      synchronized (this) {
        update(login);
      }
    } catch (UnknownHostException | RuntimeException e) {
      address.problem = e.toString();
    } finally {
      address.lookedUpAt.set(Call.now());
    }
  }

  private synchronized void update(Secret.Login current) {
    Set<InetSocketAddress> wanted = new LinkedHashSet<>();
    if (!closed) {
      addresses.forEach(address -> wanted.addAll(address.found));
    }
    List<Router> kept = new ArrayList<>();
    List<Router> dropped = new ArrayList<>();
    routers.forEach(
        router -> (current == login && wanted.remove(router.address) ? kept : dropped).add(router));
    wanted.forEach(address -> kept.add(new Router(address, current)));
    login = current;
    routers = List.copyOf(kept);
    dropped.forEach(router -> router.close(false));
    retired.removeIf(Router::isTerminated);
    retired.addAll(dropped);
  }

  private static Thread daemon(Runnable task) {
    return Thread.ofPlatform().name("etalon-client").daemon().unstarted(task);
  }
}
