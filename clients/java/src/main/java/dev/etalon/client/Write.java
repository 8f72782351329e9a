package dev.etalon.client;

import dev.etalon.client.internal.Wire;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Keeps a write from being applied twice, and from being reported as not applied when it may have
 * been.
 */
final class Write {
  // The shard could have forgotten the first result when a later attempt arrives.
  static final long TTL_MARGIN_MS = 5000;
  private static final long TTL_SLACK_MS = 10_000;
  private static final int MAX_CLOCK_CORRECTIONS = 3;
  private static final int MAX_REMEMBERED_IDS = 32_768;

  // The histories of the IDs that came without an expiry, oldest first. Settled ones cannot
  // displace those in doubt. The first is the lock of both.
  private static final Map<Object, History> IN_DOUBT = new LinkedHashMap<>();
  private static final Map<Object, History> SETTLED = new LinkedHashMap<>();

  /** Whether the client has made the ID, so that no other call relies on its expiry. */
  final boolean generated;

  private final History history;
  private Object key;
  private int corrections;
  private boolean renewed;
  private boolean answered;

  /** What all calls of this process with one request ID know. */
  private static final class History {
    RequestId id;
    long end; // The expiry by the monotonic clock.
    int calls;
    volatile boolean applied; // Whether an attempt may have been applied.
    boolean answered; // Whether the last call has returned the write's result.

    History(RequestId id, long leftMs) {
      this.id = id;
      end = Call.now() + leftMs;
    }

    /** Whether an ID without an expiry now stands for a new write. */
    boolean isSpent() {
      return calls == 0
          && (answered ? Call.now() >= end : !applied && Call.now() >= end - TTL_MARGIN_MS);
    }
  }

  /** An ID with another sharding key is another write, as it is for the shard. */
  Write(RequestId given, Wire.ShardingKey scope, long timeoutMs) {
    long ttlMs = Math.min(timeoutMs + TTL_SLACK_MS, RequestId.MAX_TTL_MS);
    generated = given == null;
    if (generated) {
      history = new History(RequestId.generate(ttlMs), ttlMs);
    } else if (given.expiresAtMs != 0) {
      long leftMs = given.expiresAtMs - System.currentTimeMillis();
      history =
          new History(
              given,
              given.expiresAtMs < 0
                  ? RequestId.MAX_TTL_MS
                  : Math.min(leftMs, RequestId.MAX_TTL_MS));
      history.applied = true; // Another process may have used it.
    } else {
      key = List.of(given.client, given.sequence, scope);
      RequestId id = given.startingNow(Math.max(given.ttlMs, ttlMs));
      synchronized (IN_DOUBT) {
        History known = IN_DOUBT.getOrDefault(key, SETTLED.get(key));
        history = known != null && !known.isSpent() ? known : new History(id, id.ttlMs);
        // Another call may apply the write without this one's knowledge.
        if (++history.calls > 1) {
          history.applied = true;
        }
        remember(IN_DOUBT);
      }
    }
  }

  /** Returns the monotonic time after which nothing may be sent. */
  long lastAttempt() {
    return history.end - TTL_MARGIN_MS;
  }

  boolean mayBeApplied() {
    return history.applied;
  }

  Wire.RequestId wireId() {
    RequestId id = history.id;
    long ttlMs = Math.min(Math.max(id.ttlMs, history.end - Call.now()), RequestId.MAX_TTL_MS);
    return Wire.RequestId.newBuilder()
        .setClient(id.client)
        .setSequence(id.sequence)
        .setTtlMillis((int) ttlMs)
        .setExpiresAtMillis(id.expiresAtMs)
        .build();
  }

  void markLost() {
    history.applied = true;
  }

  void markAnswered() {
    answered = history.applied = true;
  }

  /**
   * Raises the expiry if the error shows that this machine's clock is behind. Returns whether it
   * did.
   */
  boolean correctClock(EtalonException error) {
    String shardTime = error.metadata().get("time_millis");
    if (!error.reason().equals("REQUEST_EXPIRED")
        || shardTime == null
        || !generated
        || history.applied) {
      return false;
    }
    long expiry = Long.parseLong(shardTime) + history.end - Call.now();
    if (expiry <= history.id.expiresAtMs || ++corrections > MAX_CLOCK_CORRECTIONS) {
      return false;
    }
    history.id = history.id.expiringAt(expiry);
    return true;
  }

  /**
   * Gives the remaining buckets of a map call a new expiry. The call cannot be repeated afterwards.
   */
  void renew() {
    history.id = history.id.startingNow(history.id.ttlMs);
    history.end = Call.now() + history.id.ttlMs;
    renewed = true;
  }

  /**
   * Returns the failure's error, or OutcomeUnknown if that would hide that the write may have been
   * applied.
   */
  EtalonException errorFor(Failure failure) {
    if (answered || (!history.applied && (generated || failure.rejectsRequest()))) {
      return failure.error();
    }
    return new EtalonException.OutcomeUnknown(
        failure.error(), renewed ? history.id.expiringAt(1) : history.id);
  }

  void finish() {
    if (key == null) {
      return;
    }
    synchronized (IN_DOUBT) {
      history.answered = answered;
      if (--history.calls == 0 && (answered || !history.applied)) {
        remember(SETTLED);
      }
      key = null;
    }
  }

  private void remember(Map<Object, History> table) {
    IN_DOUBT.remove(key);
    SETTLED.remove(key);
    table.put(key, history);
    if (table.size() > MAX_REMEMBERED_IDS) {
      table.remove(table.keySet().iterator().next());
    }
  }
}
