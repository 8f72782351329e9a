package dev.etalon.client;

import dev.etalon.client.internal.Wire;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * One page of a scan. {@code nextToken} is URL-safe text for {@link Scan#after}, and empty after
 * the last page.
 */
public record Page(List<Entry> entries, Optional<String> nextToken) {
  static Page of(Wire.ScanPageRequest request, Wire.ScanPageResponse response) {
    ShardingKey owner = new ShardingKey(request.getShardingKey());
    List<Entry> entries = new ArrayList<>();
    for (Wire.PageRecord one : response.getRecordsList()) {
      Key key = new Key(owner, request.getSpace(), one.getKey());
      entries.add(Entry.of(key, one.getValue(), one.getExpiresAtMillis()));
    }
    return new Page(
        entries, Optional.of(response.getNextPageToken()).filter(token -> !token.isEmpty()));
  }
}
