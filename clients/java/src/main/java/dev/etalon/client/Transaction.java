package dev.etalon.client;

import dev.etalon.client.internal.Wire;
import java.util.List;

/**
 * Conditions and changes for records of one sharding key. {@link Client#commit} checks all
 * conditions, and then applies the changes atomically and in order. It is not thread-safe.
 */
public final class Transaction {
  private final Wire.MutateRequest.Builder wire = Wire.MutateRequest.newBuilder();

  /** The results of the increments and of the touches, each in their order. */
  public record Result(List<Long> counters, List<Boolean> touched) {}

  /** Requires that the record exists. */
  public Transaction ifExists(Key key) {
    return require(key, Wire.Condition.newBuilder().setExists(true));
  }

  /** Requires that the record does not exist. */
  public Transaction ifAbsent(Key key) {
    return require(key, Wire.Condition.newBuilder().setExists(false));
  }

  /** Requires that the record has this value. */
  public Transaction ifEquals(Key key, byte[] value) {
    return require(key, Wire.Condition.newBuilder().setEquals(Arguments.value(value)));
  }

  /** Creates or replaces a record. */
  public Transaction put(Key key, byte[] value) {
    return put(key, value, Expiry.DEFAULT);
  }

  /** Creates or replaces a record, with an expiry. */
  public Transaction put(Key key, byte[] value, Expiry expiry) {
    return add(key.shardingKey(), expiry.set(key.change().setPut(Arguments.value(value))));
  }

  /** Adds to a decimal counter. A missing record counts as 0. */
  public Transaction increment(Key key, long by) {
    return increment(key, by, Expiry.DEFAULT);
  }

  /** Adds to a counter, which gets the expiry if it is missing. */
  public Transaction increment(Key key, long by, Expiry ifMissing) {
    return add(key.shardingKey(), ifMissing.set(key.change().setIncrement(by)));
  }

  /** Sets the expiry of the record, if it exists. */
  public Transaction touch(Key key, Expiry expiry) {
    return add(key.shardingKey(), expiry.set(key.change().setTouch(true)));
  }

  /** Deletes the record, if it exists. */
  public Transaction delete(Key key) {
    return add(key.shardingKey(), key.change().setDelete(true));
  }

  /** Deletes the sharding key's records in this range of a space. */
  public Transaction deleteRange(ShardingKey shardingKey, String space, Range range) {
    return add(
        shardingKey,
        Wire.Change.newBuilder()
            .setSpace(Arguments.name("a space", space))
            .setDeleteRange(range.wire));
  }

  /** Deletes the sharding key's records in all spaces. */
  public Transaction deleteAll(ShardingKey shardingKey) {
    return add(shardingKey, Wire.Change.newBuilder().setDeleteAll(true));
  }

  Transaction add(ShardingKey shardingKey, Wire.Change.Builder change) {
    of(shardingKey).addChanges(change);
    return this;
  }

  Wire.MutateRequest request() {
    Arguments.require(wire.hasShardingKey(), "a transaction needs a condition or a change");
    return wire.build();
  }

  private Transaction require(Key key, Wire.Condition.Builder condition) {
    of(key.shardingKey()).addConditions(condition.setSpace(key.space()).setKey(key.bytes));
    return this;
  }

  private Wire.MutateRequest.Builder of(ShardingKey key) {
    Arguments.require(
        !wire.hasShardingKey() || wire.getShardingKey().equals(key.wire),
        "all records of a transaction must have the same sharding key");
    return wire.setShardingKey(key.wire);
  }
}
