package dev.etalon.client;

import com.google.protobuf.ByteString;
import dev.etalon.client.internal.Wire;
import java.util.Arrays;

/** Selects changes. It is immutable, so each method returns a new watch. */
public final class Watch {
  /** All changes from now on. */
  public static final Watch ALL = new Watch(Wire.WatchRequest.newBuilder());

  final Wire.WatchRequest wire;

  private Watch(Wire.WatchRequest.Builder wire) {
    this.wire = wire.build();
  }

  /** Selects the changes in one or more spaces. */
  public Watch spaces(String... spaces) {
    Arguments.require(
        spaces.length > 0, "a watch needs a space. Leave the spaces out to watch all");
    return new Watch(
        wire.toBuilder()
            .clearSpaces()
            .addAllSpaces(
                Arrays.stream(spaces).map(space -> Arguments.name("a space", space)).toList()));
  }

  /** Selects the changes of a sharding key. It excludes parts and a consumer. */
  public Watch shardingKey(ShardingKey key) {
    return new Watch(wire.toBuilder().setShardingKey(key.wire));
  }

  /** Selects one of several parts, counted from 0. A sharding key always stays in the same part. */
  public Watch part(int part, int parts) {
    Arguments.require(
        part >= 0 && part < parts, "a part must be at least 0 and below the number of parts");
    return new Watch(wire.toBuilder().setPart(part).setParts(parts));
  }

  /** Continues after the batch with this token, which needs the same selection. */
  public Watch resume(byte[] token) {
    Arguments.require(token.length > 0, "a token must not be empty. Leave it out to start now");
    return new Watch(wire.toBuilder().setResumeToken(ByteString.copyFrom(token)));
  }

  /**
   * Reads as a consumer in {@code spec.changes.consumers}. Asking for the next batch confirms the
   * previous one.
   */
  public Watch consumer(String name) {
    return new Watch(wire.toBuilder().setConsumer(Arguments.name("a consumer", name)));
  }
}
