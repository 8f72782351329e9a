package dev.etalon.client;

import dev.etalon.client.internal.Wire;

/**
 * Selects more records than a {@link Scan} can. It is immutable, and covers all spaces by default.
 */
public final class Scope {
  /** The records of all sharding keys. */
  public static final Scope COLLECTION = new Scope(Wire.ScanRequest.newBuilder());

  final Wire.ScanRequest wire;

  private Scope(Wire.ScanRequest.Builder wire) {
    this.wire = wire.build();
  }

  /** Selects the records of a sharding key. */
  public static Scope shardingKey(ShardingKey key) {
    return new Scope(Wire.ScanRequest.newBuilder().setShardingKey(key.wire));
  }

  /** Selects the records of a bucket, counted from 0. */
  public static Scope bucket(int bucket) {
    Arguments.require(bucket >= 0, "a bucket must not be negative");
    return new Scope(Wire.ScanRequest.newBuilder().setBucket(bucket));
  }

  /** Selects only this space. */
  public Scope space(String space) {
    return new Scope(wire.toBuilder().setSpace(Arguments.name("a space", space)));
  }

  /** Sets the maximum number of records. */
  public Scope limit(long records) {
    Arguments.require(records > 0, "a limit must be above 0");
    return new Scope(wire.toBuilder().setLimit(records));
  }
}
