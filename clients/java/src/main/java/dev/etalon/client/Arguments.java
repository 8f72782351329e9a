package dev.etalon.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.ByteString;
import io.grpc.Status.Code;
import java.time.Duration;
import java.util.Objects;

/** Checks the application's arguments, and converts them to the fields of store.proto. */
final class Arguments {
  static final int MAX_KEY_BYTES = 4 << 10;
  static final int MAX_VALUE_BYTES = 1 << 20;
  private static final Duration MAX_DURATION = Duration.ofDays(36_525);

  private Arguments() {}

  static void require(boolean holds, String message) {
    if (!holds) {
      throw new IllegalArgumentException(message);
    }
  }

  static void checkSize(String what, int size, int limit) {
    if (size > limit) {
      throw Failure.error(
          Code.INVALID_ARGUMENT,
          "TOO_LARGE",
          what + " of " + size + " bytes is over the limit of " + limit);
    }
  }

  /** The result is a copy, so the application may reuse its array while a call is in flight. */
  static ByteString bytes(String what, byte[] data, int limit) {
    checkSize(what, Objects.requireNonNull(data, what).length, limit);
    return ByteString.copyFrom(data);
  }

  static ByteString value(byte[] value) {
    return bytes("a value", value, MAX_VALUE_BYTES);
  }

  /** UTF-8 would replace half of a surrogate pair, so different keys would name one record. */
  static String text(String what, String text) {
    Objects.requireNonNull(text, what);
    for (int i = 0; i < text.length(); i++) {
      if (Character.isSurrogate(text.charAt(i)) && text.codePointAt(i++) <= Character.MAX_VALUE) {
        throw new IllegalArgumentException(what + " has half of a surrogate pair");
      }
    }
    return text;
  }

  static byte[] utf8(String what, String text) {
    return text(what, text).getBytes(UTF_8);
  }

  static String name(String what, String name) {
    if (text(what, name).isEmpty()) {
      throw new IllegalArgumentException(what + " must not be empty");
    }
    return name;
  }

  /** Rounds up, because 0 has a meaning of its own on the wire. */
  static long millis(String what, Duration duration) {
    require(
        duration.compareTo(Duration.ZERO) > 0 && duration.compareTo(MAX_DURATION) <= 0,
        what + " must be above 0 and at most 100 years");
    return duration.plusNanos(999_999).toMillis();
  }
}
