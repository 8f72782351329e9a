package dev.etalon.client;

import com.google.protobuf.ByteString;
import java.time.Instant;
import java.util.Optional;

/** A record that was read. {@code expiresAt} is empty if it never expires. */
public record Entry(Key key, byte[] value, Optional<Instant> expiresAt) {
  static Entry of(Key key, ByteString value, long expiresAtMillis) {
    return new Entry(key, value.toByteArray(), expiry(expiresAtMillis));
  }

  static Optional<Instant> expiry(long millis) {
    return millis == 0 ? Optional.empty() : Optional.of(Instant.ofEpochMilli(millis));
  }
}
