package dev.etalon.client;

import com.google.protobuf.ByteString;
import dev.etalon.client.internal.Wire;
import io.grpc.Status.Code;
import java.util.List;
import java.util.Set;

/** Reads the results of a {@link MapCall}. One that writes runs exactly once on each bucket. */
final class MapStream
    extends ResumableStream<Wire.MapCallRequest, Wire.MapCallResponse, MapResult> {
  private final Wire.MapCallRequest.Builder request;
  private final Write write;
  private ByteString startToken;

  // Whether another stream may have run buckets after the token. They would run again once the ID
  // has expired.
  private boolean overlaps;

  MapStream(Settings settings, MapCall map, Write write) {
    super(settings, Methods.MAP_CALL, write);
    this.write = write;
    request = map.wire.toBuilder().setWrite(write != null);
    complete = map.selectsNothing;
    overlaps = write != null && write.mayBeApplied();
    // Moving a write would limit it to the TTL of its ID, which a brief pause of a router must not
    // do.
    call.movable = write == null;
  }

  @Override
  Wire.MapCallRequest request() {
    startToken = request.getResumeToken();
    if (write != null) {
      request
          .setRequestId(write.wireId())
          .setRenewable(write.generated && !overlaps && end > write.lastAttempt());
    }
    return request.build();
  }

  @Override
  long streamEnd() {
    return write != null && overlaps ? Math.min(end, write.lastAttempt()) : end;
  }

  @Override
  List<MapResult> accept(Wire.MapCallResponse page) {
    if (write != null) {
      write.markLost();
    }
    advanced = !page.getResumeToken().equals(request.getResumeToken());
    complete = page.getResumeToken().isEmpty();
    request.setResumeToken(page.getResumeToken());
    if (page.getRenew() && !complete) {
      restart();
      if (request.getRenewable()) {
        write.renew();
      }
      if (startToken.equals(page.getResumeToken())) {
        super.onBroken(
            Failure.unsent(
                Code.UNAVAILABLE,
                "",
                "the router asks for a new expiry without making progress. Check the clocks"),
            false);
      }
    }
    return page.getResultsList().stream().map(MapResult::new).toList();
  }

  @Override
  void onBroken(Failure failure, boolean began) {
    // Unless the router has rejected it as a whole, the call may have run on some buckets.
    boolean rejected =
        Set.of(Code.INVALID_ARGUMENT, Code.OUT_OF_RANGE, Code.UNIMPLEMENTED)
            .contains(failure.error().code());
    if (write != null && (began || failure.lost() || (failure.fromRouter() && !rejected))) {
      write.markLost();
      overlaps = true;
    }
    super.onBroken(failure, began);
  }
}
