package dev.etalon.client;

import java.io.Serializable;
import java.nio.ByteBuffer;
import java.security.NoSuchAlgorithmException;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicLong;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Identifies a write. Until 5 s before the ID expires, a repeat with it returns the first result.
 */
public final class RequestId implements Serializable {
  static final long MAX_TTL_MS = 600_000;
  private static final SecureRandom ENTROPY = entropy();
  private static final AtomicLong SEQUENCE = new AtomicLong();
  private static final Pattern TEXT =
      Pattern.compile("([0-9a-f]{16})" + "-(0|[1-9][0-9]{0,19})".repeat(3));

  final long client;
  final long sequence;
  final long ttlMs;

  /** In milliseconds since 1970. If it is 0, the first use sets the expiry. */
  final long expiresAtMs;

  RequestId(long client, long sequence, long ttlMs, long expiresAtMs) {
    this.client = client;
    this.sequence = sequence;
    this.ttlMs = ttlMs;
    this.expiresAtMs = expiresAtMs;
  }

  /** Returns a new ID that expires in 5 minutes. Store its text before the write. */
  public static RequestId create() {
    return generate(300_000);
  }

  /** Returns a new ID that expires after this time, or after 600 s at most. */
  public static RequestId create(Duration ttl) {
    long millis = Arguments.millis("a TTL", ttl);
    Arguments.require(millis > Write.TTL_MARGIN_MS, "the TTL of a request ID must be above 5 s");
    return generate(millis);
  }

  /** Reads the result of {@link #toString}, also that of the clients in other languages. */
  public static RequestId parse(String text) {
    Matcher match = TEXT.matcher(text.strip());
    Arguments.require(
        match.matches() && !match.group(1).equals("0".repeat(16)),
        "a request ID must be CLIENT-SEQUENCE-TTL-EXPIRY");
    return new RequestId(
        Long.parseUnsignedLong(match.group(1), 16),
        Long.parseUnsignedLong(match.group(2)),
        Integer.toUnsignedLong(Integer.parseUnsignedInt(match.group(3))),
        Long.parseUnsignedLong(match.group(4)));
  }

  static RequestId generate(long ttlMs) {
    // A seed comes from the kernel each time. Any state in this process would repeat in two JVMs
    // that are restored from one snapshot.
    long client = ByteBuffer.wrap(ENTROPY.generateSeed(Long.BYTES)).getLong() | 1;
    return new RequestId(client, SEQUENCE.incrementAndGet(), 0, 0).startingNow(ttlMs);
  }

  private static SecureRandom entropy() {
    try {
      return SecureRandom.getInstance("NativePRNGNonBlocking");
    } catch (NoSuchAlgorithmException _) {
      return new SecureRandom();
    }
  }

  RequestId startingNow(long wantedMs) {
    long ttl = Math.min(wantedMs, MAX_TTL_MS);
    return new RequestId(client, sequence, ttl, System.currentTimeMillis() + ttl);
  }

  RequestId expiringAt(long millis) {
    return new RequestId(client, sequence, ttlMs, millis);
  }

  @Override
  public String toString() {
    return String.join(
        "-",
        String.format("%016x", client),
        Long.toUnsignedString(sequence),
        Long.toString(ttlMs),
        Long.toUnsignedString(expiresAtMs));
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof RequestId && toString().equals(other.toString());
  }

  @Override
  public int hashCode() {
    return Objects.hash(client, sequence);
  }
}
