package dev.etalon.client;

import dev.etalon.client.internal.Wire;
import java.util.Collection;

/** A stored function to run once on each bucket. It is immutable. */
public final class MapCall {
  final Wire.MapCallRequest wire;

  /** On the wire, an empty list of buckets means all. */
  final boolean selectsNothing;

  private MapCall(Wire.MapCallRequest.Builder wire, boolean selectsNothing) {
    this.wire = wire.build();
    this.selectsNothing = selectsNothing;
  }

  /**
   * Runs {@code module.function} with this JSON as its argument. The empty string means no
   * argument.
   */
  public static MapCall of(String function, String argsJson) {
    return new MapCall(
        Wire.MapCallRequest.newBuilder()
            .setFunction(Arguments.name("a function", function))
            .setArgsJson(Arguments.text("an argument", argsJson)),
        false);
  }

  /** Runs only on these buckets. An empty collection selects none. */
  public MapCall buckets(Collection<Integer> buckets) {
    buckets.forEach(bucket -> Arguments.require(bucket >= 0, "a bucket must not be negative"));
    return new MapCall(wire.toBuilder().clearBuckets().addAllBuckets(buckets), buckets.isEmpty());
  }
}
