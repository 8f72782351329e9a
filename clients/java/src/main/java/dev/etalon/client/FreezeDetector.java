package dev.etalon.client;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/**
 * Tells a frozen router from one that waits for a shard. The keep-alive of gRPC takes 25 s to
 * notice it.
 */
final class FreezeDetector {
  // It counts ticks instead of time, so that a pause of this process is not blamed on a router.
  static final long TICK_MS = 100;
  private static final int QUIET_TICKS = 2;
  private static final int PROBE_TICKS = 3;

  private Map<Router, Quiet> quiet = Map.of();
  // The responses of each router before all were probed. It is null between such rounds.
  private Map<Router, Long> round;
  private int roundTicks;

  private record Quiet(long responses, int ticks) {}

  void tick(List<Router> routers) {
    Map<Router, Quiet> previous = quiet;
    quiet = new HashMap<>();
    for (Router router : routers) {
      Quiet last = previous.get(router);
      long responses = router.responses.get();
      boolean waits =
          last != null
              && last.responses() == responses
              && router.attempts().anyMatch(attempt -> attempt.prompt);
      quiet.put(router, new Quiet(responses, waits ? last.ticks() + 1 : 0));
    }
    if (round == null
        && routers.size() > 1
        && quiet.values().stream().anyMatch(one -> one.ticks() >= QUIET_TICKS)) {
      round =
          routers.stream()
              .collect(Collectors.toMap(router -> router, router -> router.responses.get()));
      roundTicks = 0;
    }
    if (round == null) {
      return;
    }
    routers.forEach(Router::probe);
    if (roundTicks++ < PROBE_TICKS) {
      return;
    }
    List<Router> silent =
        round.keySet().stream()
            .filter(router -> router.responses.get() == round.get(router))
            .toList();
    // If no router has responded, the cause may be the network or this machine.
    for (Router router : silent.size() == round.size() ? List.<Router>of() : silent) {
      router.suspended = true;
      router.attempts().forEach(attempt -> attempt.leave.run());
    }
    round = null;
  }
}
