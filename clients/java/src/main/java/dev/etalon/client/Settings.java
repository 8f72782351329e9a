package dev.etalon.client;

import dev.etalon.client.internal.Wire;
import java.util.function.Supplier;

/**
 * What the calls of a client or of one of its views share.
 *
 * @param limitsIterations whether the timeout is for a whole iteration, and not for the time
 *     without progress
 * @param requestId null unless the application has given one
 */
record Settings(
    Routers routers,
    long timeoutMs,
    boolean limitsIterations,
    RequestId requestId,
    Wire.ReadOptions read) {
  Settings withTimeout(long millis) {
    return new Settings(routers, millis, true, requestId, read);
  }

  /** A request ID on a function that cannot write shows that the caller expects a write. */
  void rejectRequestId(String remedy) {
    if (requestId != null) {
      throw new IllegalArgumentException(
          "this call cannot write and takes no request ID; " + remedy);
    }
  }

  /** Spreads an explicit timeout over several calls. Without one, each call has the client's. */
  Supplier<Settings> countDown() {
    long end = Call.now() + timeoutMs;
    return () -> limitsIterations ? withTimeout(end - Call.now()) : this;
  }
}
