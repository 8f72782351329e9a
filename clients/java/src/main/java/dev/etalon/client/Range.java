package dev.etalon.client;

import com.google.protobuf.ByteString;
import dev.etalon.client.internal.Wire;
import java.util.Comparator;

/**
 * The keys that satisfy all given bounds. An empty bound is an error, so only {@link #ALL} selects
 * every key.
 */
public final class Range {
  public static final Range ALL = new Range(Wire.KeyRange.getDefaultInstance());

  private static final Comparator<ByteString> ORDER =
      ByteString.unsignedLexicographicalComparator();

  final Wire.KeyRange wire;

  private Range(Wire.KeyRange wire) {
    this.wire = wire;
  }

  /** Returns the keys that begin with this prefix. */
  public static Range prefix(byte[] prefix) {
    return new Range(Wire.KeyRange.newBuilder().setPrefix(bound("a prefix", prefix)).build());
  }

  /** Takes the bound as UTF-8 text. */
  public static Range prefix(String prefix) {
    return prefix(Arguments.utf8("a prefix", prefix));
  }

  /** Returns this range without the keys before {@code start}. */
  public Range from(byte[] start) {
    ByteString bound = bound("a start", start);
    return ORDER.compare(bound, wire.getStart()) > 0
        ? new Range(wire.toBuilder().setStart(bound).build())
        : this;
  }

  /** Takes the bound as UTF-8 text. */
  public Range from(String start) {
    return from(Arguments.utf8("a start", start));
  }

  /** Returns this range without {@code end} and the keys after it. */
  public Range before(byte[] end) {
    ByteString bound = bound("an end", end);
    return wire.getEnd().isEmpty() || ORDER.compare(bound, wire.getEnd()) < 0
        ? new Range(wire.toBuilder().setEnd(bound).build())
        : this;
  }

  /** Takes the bound as UTF-8 text. */
  public Range before(String end) {
    return before(Arguments.utf8("an end", end));
  }

  private static ByteString bound(String what, byte[] bound) {
    // The bound that follows a longest key has one more byte.
    ByteString bytes = Arguments.bytes(what, bound, Arguments.MAX_KEY_BYTES + 1);
    Arguments.require(
        !bytes.isEmpty(), what + " must not be empty. Leave it out if you mean no bound");
    return bytes;
  }
}
