package dev.etalon.client;

import io.grpc.Status.Code;
import java.io.Serializable;
import java.util.List;
import java.util.Map;

/**
 * A failed call. Decide on the class or on the reason, because the message may change between
 * versions. An argument that is wrong in itself is an {@link IllegalArgumentException} or a {@link
 * NullPointerException} instead.
 */
public class EtalonException extends RuntimeException {
  private final Detail detail;

  record Detail(Code code, String reason, String message, Map<String, String> metadata)
      implements Serializable {}

  EtalonException(Detail detail) {
    super(detail.message());
    this.detail = detail;
  }

  /**
   * Returns the gRPC status code. It is {@code CANCELLED} if the thread was interrupted or the
   * client was closed.
   */
  public Code code() {
    return detail.code();
  }

  /** Returns the specific cause, such as {@code DISK_FULL}. It may be empty. */
  public String reason() {
    return detail.reason();
  }

  /** Returns the fields of the router's {@code ErrorInfo}. */
  public Map<String, String> metadata() {
    return detail.metadata();
  }

  /**
   * A write may or may not have been applied. Repeating it with {@link #requestId} never applies it
   * twice.
   */
  public static final class OutcomeUnknown extends EtalonException {
    transient List<MapResult> results = List.of();
    private final RequestId requestId;

    OutcomeUnknown(EtalonException cause, RequestId requestId) {
      super(
          new Detail(
              cause.code(),
              "OUTCOME_UNKNOWN",
              "the write may have been applied: " + cause.getMessage(),
              Map.of()));
      initCause(cause);
      this.requestId = requestId;
    }

    /** Returns the write's ID, for {@link Client#withRequestId}. */
    public RequestId requestId() {
      return requestId;
    }

    /** Returns what {@link Client#mapWrite} had received when it failed. */
    public List<MapResult> results() {
      return results;
    }
  }

  /** A condition of a transaction is false. Nothing changed. */
  public static final class ConditionFailed extends EtalonException {
    ConditionFailed(Detail detail) {
      super(detail);
    }

    /** Returns the position of that condition. */
    public int index() {
      return Integer.parseInt(metadata().getOrDefault("condition", "0"));
    }
  }

  /** A stored function raised or returned an error. Nothing changed. */
  public static final class FunctionFailed extends EtalonException {
    FunctionFailed(Detail detail) {
      super(detail);
    }

    /**
     * Returns the code that the function gave, such as {@code INSUFFICIENT_FUNDS}, or an empty
     * string.
     */
    public String functionCode() {
      return metadata().getOrDefault("code", "");
    }

    /** Returns the Lua stack if the function raised the error, or else an empty string. */
    public String traceback() {
      return metadata().getOrDefault("traceback", "");
    }
  }

  /** An insert found a record. */
  public static final class KeyExists extends EtalonException {
    KeyExists(Detail detail) {
      super(detail);
    }
  }

  /** An update found no record. */
  public static final class KeyNotFound extends EtalonException {
    KeyNotFound(Detail detail) {
      super(detail);
    }
  }

  /** An increment found a value that is no decimal 64-bit integer. Nothing changed. */
  @SuppressWarnings("checkstyle:AbbreviationAsWordInName")
  public static final class NotANumber extends EtalonException {
    NotANumber(Detail detail) {
      super(detail);
    }
  }

  /** The result of an increment would not fit into 64 bits. Nothing changed. */
  public static final class CounterOverflow extends EtalonException {
    CounterOverflow(Detail detail) {
      super(detail);
    }
  }

  /** A stored function exceeded a limit of its sandbox. Nothing changed. */
  public static final class FunctionLimit extends EtalonException {
    FunctionLimit(Detail detail) {
      super(detail);
    }
  }

  /** The collection has no stored function of this name. */
  public static final class UnknownFunction extends EtalonException {
    UnknownFunction(Detail detail) {
      super(detail);
    }
  }

  /** The collection has no space of this name. */
  public static final class UnknownSpace extends EtalonException {
    UnknownSpace(Detail detail) {
      super(detail);
    }
  }

  /** The request or its result exceeds a size limit. */
  public static final class TooLarge extends EtalonException {
    TooLarge(Detail detail) {
      super(detail);
    }
  }

  /** The router rejects the request, for example because its sharding key has the wrong type. */
  public static final class InvalidArgument extends EtalonException {
    InvalidArgument(Detail detail) {
      super(detail);
    }
  }

  /** The routers require credentials, or reject those in the Secret. */
  public static final class Unauthenticated extends EtalonException {
    Unauthenticated(Detail detail) {
      super(detail);
    }
  }

  /** The user lacks a grant that the call needs. */
  public static final class PermissionDenied extends EtalonException {
    PermissionDenied(Detail detail) {
      super(detail);
    }
  }

  /** The changes after a watch's token are no longer kept. Take a new token and scan again. */
  public static final class CursorExpired extends EtalonException {
    CursorExpired(Detail detail) {
      super(detail);
    }
  }

  /** Records have changed without events. Take a new token and scan again. */
  public static final class HistoryChanged extends EtalonException {
    HistoryChanged(Detail detail) {
      super(detail);
    }
  }

  /** The collection has no change feed. {@code spec.changes} turns it on. */
  public static final class ChangesDisabled extends EtalonException {
    ChangesDisabled(Detail detail) {
      super(detail);
    }
  }

  /** The call timed out. If it was a write, it was not applied. */
  public static final class DeadlineExceeded extends EtalonException {
    DeadlineExceeded(Detail detail) {
      super(detail);
    }
  }
}
