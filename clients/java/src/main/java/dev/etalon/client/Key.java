package dev.etalon.client;

import com.google.protobuf.ByteString;
import dev.etalon.client.internal.Wire;
import java.util.Objects;

/** Identifies a record by its sharding key, its space and its key. Strings are stored as UTF-8. */
public final class Key {
  final ByteString bytes;
  private final ShardingKey shardingKey;
  private final String space;

  Key(ShardingKey shardingKey, String space, ByteString bytes) {
    this.shardingKey = Objects.requireNonNull(shardingKey, "a sharding key");
    this.space = Arguments.name("a space", space);
    this.bytes = bytes;
  }

  /** Returns a key whose sharding key is text. */
  public static Key of(String shardingKey, String space, String key) {
    return of(ShardingKey.of(shardingKey), space, key);
  }

  /** Returns a key that is text. */
  public static Key of(ShardingKey shardingKey, String space, String key) {
    return of(shardingKey, space, Arguments.utf8("a key", key));
  }

  /** Returns a key of any bytes, up to 4 KiB. */
  public static Key of(ShardingKey shardingKey, String space, byte[] key) {
    return new Key(shardingKey, space, Arguments.bytes("a key", key, Arguments.MAX_KEY_BYTES));
  }

  /** Returns what selects the bucket. */
  public ShardingKey shardingKey() {
    return shardingKey;
  }

  /** Returns the name of the space. */
  public String space() {
    return space;
  }

  /** Returns the key within the space. */
  public byte[] bytes() {
    return bytes.toByteArray();
  }

  /** Returns the key within the space as UTF-8 text. */
  public String text() {
    return bytes.toStringUtf8();
  }

  Wire.Change.Builder change() {
    return Wire.Change.newBuilder().setSpace(space).setKey(bytes);
  }

  @Override
  public String toString() {
    return shardingKey + "/" + space + "/" + text();
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof Key key
        && shardingKey.equals(key.shardingKey)
        && space.equals(key.space)
        && bytes.equals(key.bytes);
  }

  @Override
  public int hashCode() {
    return Objects.hash(shardingKey, space, bytes);
  }
}
