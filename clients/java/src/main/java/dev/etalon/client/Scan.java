package dev.etalon.client;

import dev.etalon.client.internal.Wire;

/**
 * Selects records of one sharding key in one space. It is immutable, so each method returns a new
 * scan.
 */
public final class Scan {
  final Wire.ScanPageRequest wire;

  private Scan(Wire.ScanPageRequest.Builder wire) {
    this.wire = wire.build();
  }

  /** Selects all of them, sorted by key. */
  public static Scan of(ShardingKey shardingKey, String space) {
    return new Scan(
        Wire.ScanPageRequest.newBuilder()
            .setShardingKey(shardingKey.wire)
            .setSpace(Arguments.name("a space", space)));
  }

  /** Takes the sharding key as UTF-8 text. */
  public static Scan of(String shardingKey, String space) {
    return of(ShardingKey.of(shardingKey), space);
  }

  /** Selects only these keys. */
  public Scan range(Range range) {
    return new Scan(wire.toBuilder().setRange(range.wire));
  }

  /** Reads from the last key to the first. */
  public Scan reverse() {
    return new Scan(wire.toBuilder().setReverse(true));
  }

  /** Leaves the values empty. */
  public Scan keysOnly() {
    return new Scan(wire.toBuilder().setKeysOnly(true));
  }

  /** Sets the maximum number of records. A page has 1,000 by default, and at most 10,000. */
  public Scan limit(int records) {
    Arguments.require(records > 0, "a limit must be above 0");
    return new Scan(wire.toBuilder().setLimit(records));
  }

  /**
   * Continues after a page with the same range and direction. The token may come from an untrusted
   * caller.
   */
  public Scan after(String pageToken) {
    return new Scan(wire.toBuilder().setPageToken(Arguments.text("a token", pageToken)));
  }
}
