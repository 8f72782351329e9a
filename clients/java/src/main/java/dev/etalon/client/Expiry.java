package dev.etalon.client;

import dev.etalon.client.internal.Wire;
import java.time.Duration;
import java.time.Instant;

/** When a record expires. A space without a TTL accepts only {@link #DEFAULT}. */
public final class Expiry {
  /** After the TTL of the space, if it has one. */
  public static final Expiry DEFAULT = new Expiry(null);

  public static final Expiry NEVER = new Expiry(Wire.Expiry.newBuilder().setNever(true).build());

  /** As before the write, or by the default for a new record. */
  public static final Expiry KEEP = new Expiry(Wire.Expiry.newBuilder().setKeep(true).build());

  private static final Instant END = Instant.parse("9999-12-31T23:59:59.999Z");
  private final Wire.Expiry wire;

  private Expiry(Wire.Expiry wire) {
    this.wire = wire;
  }

  /** Expires this long after the write. */
  public static Expiry after(Duration ttl) {
    return new Expiry(
        Wire.Expiry.newBuilder().setTtlMillis(Arguments.millis("a TTL", ttl)).build());
  }

  /** Expires at this time. */
  public static Expiry at(Instant time) {
    Arguments.require(
        time.isAfter(Instant.EPOCH.plusMillis(1)) && !time.isAfter(END),
        "an expiry must be in the years 1970 to 9999");
    return new Expiry(Wire.Expiry.newBuilder().setAtMillis(time.toEpochMilli()).build());
  }

  Wire.Change.Builder set(Wire.Change.Builder change) {
    return wire == null ? change : change.setExpiry(wire);
  }
}
