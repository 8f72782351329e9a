package dev.etalon.client;

import dev.etalon.client.internal.Wire;
import java.util.List;
import java.util.Optional;

/**
 * Reads the changes of a {@link Watch}. Once it has begun, it reports an outage as a batch and
 * keeps trying.
 */
final class WatchStream
    extends ResumableStream<Wire.WatchRequest, Wire.WatchResponse, ChangeBatch> {
  // An idle watch responds every 5 s.
  private static final long SILENCE_MS = 30_000;
  private static final long OUTAGE_MS = 5000;
  private static final long CONFIRM_TIMEOUT_MS = 5000;

  private final Settings settings;
  private final Wire.WatchRequest.Builder request;
  private boolean begun;
  private boolean confirm;

  WatchStream(Settings settings, Watch watch) {
    super(settings, Methods.WATCH, null);
    this.settings = settings;
    request = watch.wire.toBuilder();
  }

  @Override
  Wire.WatchRequest request() {
    return request.build();
  }

  @Override
  public boolean isEndless() {
    return true;
  }

  @Override
  long streamEnd() {
    return Call.NEVER;
  }

  @Override
  long silenceMs() {
    return begun ? SILENCE_MS : super.silenceMs();
  }

  @Override
  List<ChangeBatch> accept(Wire.WatchResponse response) {
    begun = advanced = true;
    patienceMs = OUTAGE_MS;
    confirm = response.getConfirm();
    request.setResumeToken(response.getResumeToken());
    return List.of(ChangeBatch.of(response, Optional.empty()));
  }

  @Override
  void onBroken(Failure failure, boolean began) {
    if (began) {
      progressed();
    }
    super.onBroken(failure, began);
  }

  @Override
  public List<ChangeBatch> fetch() {
    // A later response asks again, so a failure does not matter.
    if (confirm) {
      UnaryCall.read(
          settings.withTimeout(CONFIRM_TIMEOUT_MS),
          Methods.CONFIRM_WATCH,
          request(),
          response -> null);
    }
    confirm = false;
    try {
      return super.fetch();
    } catch (EtalonException.DeadlineExceeded outage) {
      if (!begun) {
        throw outage;
      }
      advanced = true;
      return List.of(
          ChangeBatch.of(
              Wire.WatchResponse.newBuilder().setResumeToken(request.getResumeToken()).build(),
              Optional.of(outage)));
    }
  }
}
