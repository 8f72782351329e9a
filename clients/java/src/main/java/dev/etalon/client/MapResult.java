package dev.etalon.client;

import dev.etalon.client.internal.Wire;
import io.grpc.Status;
import java.util.Optional;

/**
 * The outcome of a map call on one bucket, or on one part of a bucket that resharding has halved.
 */
public final class MapResult {
  private final Wire.MapResult wire;

  MapResult(Wire.MapResult wire) {
    this.wire = wire;
  }

  /** Returns the bucket's number at its level. */
  public int bucket() {
    return wire.getBucket();
  }

  /** Returns how often the bucket has been halved. */
  public int level() {
    return wire.getLevel();
  }

  /** Returns the function's result, or throws its error. */
  public String json() {
    if (wire.hasError()) {
      throw error().orElseThrow();
    }
    return wire.getResultJson();
  }

  /** Returns why the function failed on this bucket, if it did. */
  public Optional<EtalonException> error() {
    return Optional.of(wire.getError())
        .filter(error -> wire.hasError())
        .map(error ->
            Failure.error(
                Status.fromCodeValue(error.getCode()).getCode(),
                error.getReason(),
                error.getMessage(),
                error.getMetadataMap()));
  }
}
