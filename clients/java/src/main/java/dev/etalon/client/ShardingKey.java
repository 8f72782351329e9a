package dev.etalon.client;

import dev.etalon.client.internal.Wire;

/**
 * Selects a bucket, and is part of a record's identity. Its type must be that of {@code
 * spec.shardBy}.
 */
public final class ShardingKey {
  final Wire.ShardingKey wire;

  ShardingKey(Wire.ShardingKey wire) {
    this.wire = wire.hasText() ? wire.toBuilder().setRaw(wire.getTextBytes()).build() : wire;
  }

  /** Returns a {@code String} key. The empty string is a key like any other. */
  public static ShardingKey of(String text) {
    return of(Arguments.utf8("a sharding key", text));
  }

  /** Returns a {@code String} key of any bytes. */
  public static ShardingKey of(byte[] bytes) {
    return new ShardingKey(
        Wire.ShardingKey.newBuilder()
            .setRaw(Arguments.bytes("a sharding key", bytes, Arguments.MAX_VALUE_BYTES))
            .build());
  }

  /** Returns an {@code Int64} key. */
  public static ShardingKey of(long number) {
    return new ShardingKey(Wire.ShardingKey.newBuilder().setInt(number).build());
  }

  /**
   * Addresses keyless records, which were written with this unsigned hash and without a sharding
   * key.
   */
  public static ShardingKey routingValue(long hash) {
    return new ShardingKey(Wire.ShardingKey.newBuilder().setRoutingValue(hash).build());
  }

  /** Returns whether this is a {@code String} key. */
  public boolean isString() {
    return wire.hasRaw();
  }

  /** Returns whether this addresses keyless records. */
  public boolean isRoutingValue() {
    return wire.hasRoutingValue();
  }

  /** Returns a {@code String} key, or else throws {@link IllegalStateException}. */
  public byte[] asBytes() {
    if (!isString()) {
      throw new IllegalStateException("the sharding key is a number");
    }
    return wire.getRaw().toByteArray();
  }

  /**
   * Returns an {@code Int64} key or a routing value, or else throws {@link IllegalStateException}.
   */
  public long asLong() {
    if (isString()) {
      throw new IllegalStateException("the sharding key is a string");
    }
    return wire.hasInt() ? wire.getInt() : wire.getRoutingValue();
  }

  /** Returns the key as UTF-8 text, or as a decimal number. */
  @Override
  public String toString() {
    if (isString()) {
      return wire.getRaw().toStringUtf8();
    }
    return isRoutingValue() ? Long.toUnsignedString(asLong()) : Long.toString(asLong());
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof ShardingKey key && wire.equals(key.wire);
  }

  @Override
  public int hashCode() {
    return wire.hashCode();
  }
}
