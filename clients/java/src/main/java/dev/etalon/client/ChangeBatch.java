package dev.etalon.client;

import dev.etalon.client.internal.Wire;
import io.grpc.Status.Code;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * Some changes of a watch.
 *
 * @param events those of one sharding key are in the order of their application
 * @param token resumes the watch after this batch. Store it also if the batch is empty
 * @param unavailableShards their changes are delayed
 * @param droppedSpaces they were dropped before the events. Only a watch of all spaces gets them
 * @param outage why the client cannot resume the stream yet. The batch is then empty
 */
public record ChangeBatch(
    List<Event> events,
    byte[] token,
    List<String> unavailableShards,
    List<String> droppedSpaces,
    Optional<EtalonException> outage) {
  /**
   * The selected changes of one transaction, or the removal of one expired record. The time does
   * not order events.
   */
  public record Event(List<Change> changes, Instant time) {}

  /**
   * One change of an event.
   *
   * @param key for a range, its first key
   * @param value the new value of a put, or else empty
   * @param expiresAt when the record of a put expires
   * @param end the key after a range. It is empty if the range has no end
   * @param removesKeyless the keyless record with this routing value and the same space and key is
   *     deleted too
   */
  public record Change(
      Kind kind,
      Key key,
      byte[] value,
      Optional<Instant> expiresAt,
      Optional<byte[]> end,
      Optional<ShardingKey> removesKeyless) {}

  /** What a change does. */
  public enum Kind {
    PUT,
    DELETE,
    DELETE_RANGE,
    EXPIRED
  }

  static ChangeBatch of(Wire.WatchResponse response, Optional<EtalonException> outage) {
    List<Event> events =
        response.getEventsList().stream()
            .map(event ->
                new Event(
                    event.getChangesList().stream().map(change -> change(event, change)).toList(),
                    Instant.ofEpochMilli(event.getTimeMillis())))
            .toList();
    return new ChangeBatch(
        events,
        response.getResumeToken().toByteArray(),
        response.getUnavailableShardsList(),
        response.getDroppedSpacesList(),
        outage);
  }

  private static Change change(Wire.ChangeEvent event, Wire.RecordChange change) {
    if (change.getActionCase() == Wire.RecordChange.ActionCase.ACTION_NOT_SET) {
      throw Failure.error(
          Code.UNIMPLEMENTED,
          "",
          "the router sent a change that this client cannot read. Upgrade the client");
    }
    Wire.KeyRange range = change.getDeleteRange();
    ShardingKey owner = new ShardingKey(event.getShardingKeys(change.getShardingKeyIndex()));
    return new Change(
        Kind.valueOf(change.getActionCase().name()),
        new Key(
            owner, change.getSpace(), change.hasDeleteRange() ? range.getStart() : change.getKey()),
        change.getPut().toByteArray(),
        Entry.expiry(change.getExpiresAtMillis()),
        Optional.of(range.getEnd().toByteArray()).filter(end -> end.length > 0),
        change.hasRemovesKeyless()
            ? Optional.of(new ShardingKey(change.getRemovesKeyless()))
            : Optional.empty());
  }
}
