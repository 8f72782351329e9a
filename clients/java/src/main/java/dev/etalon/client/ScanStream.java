package dev.etalon.client;

import dev.etalon.client.internal.Wire;
import java.util.List;

/** Reads the records of a {@link Scope}. */
final class ScanStream extends ResumableStream<Wire.ScanRequest, Wire.ScanResponse, Entry> {
  private final Wire.ScanRequest.Builder request;

  ScanStream(Settings settings, Scope scope) {
    super(settings, Methods.SCAN, null);
    request = scope.wire.toBuilder().setRead(settings.read());
  }

  @Override
  Wire.ScanRequest request() {
    return request.build();
  }

  @Override
  List<Entry> accept(Wire.ScanResponse page) {
    long limit = request.getLimit();
    advanced = true;
    complete = page.getResumeToken().isEmpty() || (limit > 0 && page.getRecordsCount() >= limit);
    request
        .setResumeToken(page.getResumeToken())
        .setLimit(Math.max(limit - page.getRecordsCount(), 0));
    return page.getRecordsList().stream()
        .map(one ->
            Entry.of(
                new Key(new ShardingKey(one.getShardingKey()), one.getSpace(), one.getKey()),
                one.getValue(),
                one.getExpiresAtMillis()))
        .toList();
  }
}
