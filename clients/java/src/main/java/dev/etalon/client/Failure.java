package dev.etalon.client;

import com.google.protobuf.Any;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.rpc.ErrorInfo;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.Status.Code;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;

/**
 * What the failure of one attempt means.
 *
 * @param lost whether the attempt may have been applied
 * @param fromRouter whether the router has sent it, and not gRPC or a proxy
 */
record Failure(EtalonException error, boolean lost, boolean fromRouter) {
  // The shard looks up the request ID before it produces these, so they are also the result of all
  // earlier attempts.
  private static final Set<String> RESULTS =
      Set.of(
          "KEY_EXISTS",
          "KEY_NOT_FOUND",
          "CONDITION_FAILED",
          "NOT_A_NUMBER",
          "COUNTER_OVERFLOW",
          "FUNCTION_FAILED",
          "FUNCTION_LIMIT");
  private static final Metadata.Key<byte[]> DETAILS =
      Metadata.Key.of("grpc-status-details-bin", Metadata.BINARY_BYTE_MARSHALLER);
  private static final Metadata.Key<byte[]> ROUTER_STATUS =
      Metadata.Key.of("etalon-status-bin", Metadata.BINARY_BYTE_MARSHALLER);

  static Failure unsent(Code code, String reason, String message) {
    return new Failure(error(code, reason, message), false, false);
  }

  static Failure lost(String message) {
    return new Failure(error(Code.UNAVAILABLE, "", message), true, false);
  }

  static Failure of(Status status, Metadata trailers) {
    Optional<ErrorInfo> info = errorInfo(trailers.get(DETAILS));
    String reason = info.map(ErrorInfo::getReason).orElse("");
    // A router that rejects credentials sets the second trailer. One that cuts a running call sets
    // neither.
    boolean fromRouter = info.isPresent() || trailers.containsKey(ROUTER_STATUS);
    String message =
        Objects.requireNonNullElse(status.getDescription(), status.getCode().name())
            + (status.getCause() == null ? "" : ": " + status.getCause());
    boolean missing = status.getCode() == Code.UNIMPLEMENTED && reason.isEmpty();
    boolean unclear =
        switch (status.getCode()) {
          case CANCELLED, INTERNAL, UNKNOWN -> true;
          case UNAVAILABLE, DEADLINE_EXCEEDED ->
              reason.isEmpty() || reason.equals("DEADLINE_PASSED");
          default -> false;
        };
    boolean lost = unclear || (!fromRouter && !missing) || reason.equals("OUTCOME_UNKNOWN");
    if (missing) {
      message =
          "the router lacks this call. Scans and writes need version 0.3.0, and watches 0.4.0";
    }
    return new Failure(
        error(
            status.getCode(),
            reason,
            message,
            info.map(ErrorInfo::getMetadataMap).orElse(Map.of())),
        lost,
        fromRouter);
  }

  static EtalonException error(Code code, String reason, String message) {
    return error(code, reason, message, Map.of());
  }

  static EtalonException error(
      Code code, String reason, String message, Map<String, String> metadata) {
    var detail = new EtalonException.Detail(code, reason, message, Map.copyOf(metadata));
    return switch (reason) {
      case "KEY_EXISTS" -> new EtalonException.KeyExists(detail);
      case "KEY_NOT_FOUND" -> new EtalonException.KeyNotFound(detail);
      case "CONDITION_FAILED" -> new EtalonException.ConditionFailed(detail);
      case "NOT_A_NUMBER" -> new EtalonException.NotANumber(detail);
      case "COUNTER_OVERFLOW" -> new EtalonException.CounterOverflow(detail);
      case "FUNCTION_FAILED" -> new EtalonException.FunctionFailed(detail);
      case "FUNCTION_LIMIT" -> new EtalonException.FunctionLimit(detail);
      case "UNKNOWN_FUNCTION" -> new EtalonException.UnknownFunction(detail);
      case "UNKNOWN_SPACE" -> new EtalonException.UnknownSpace(detail);
      case "TOO_LARGE" -> new EtalonException.TooLarge(detail);
      case "CURSOR_EXPIRED" -> new EtalonException.CursorExpired(detail);
      case "HISTORY_CHANGED" -> new EtalonException.HistoryChanged(detail);
      case "CHANGES_DISABLED" -> new EtalonException.ChangesDisabled(detail);
      default ->
          switch (code) {
            case INVALID_ARGUMENT, OUT_OF_RANGE -> new EtalonException.InvalidArgument(detail);
            case DEADLINE_EXCEEDED -> new EtalonException.DeadlineExceeded(detail);
            case UNAUTHENTICATED -> new EtalonException.Unauthenticated(detail);
            case PERMISSION_DENIED -> new EtalonException.PermissionDenied(detail);
            default -> new EtalonException(detail);
          };
    };
  }

  boolean retryable() {
    return switch (error.code()) {
      case UNAVAILABLE, ABORTED, CANCELLED, DEADLINE_EXCEEDED -> true;
      // These are gRPC's codes for a stream that was reset and for a connection that was closed.
      case INTERNAL, UNKNOWN -> !fromRouter;
      default -> error.reason().equals("OVERLOADED");
    };
  }

  /** Whether this is the result of the write. */
  boolean definitive() {
    return RESULTS.contains(error.reason());
  }

  /** Whether this blames the request or the user, and not the moment at which it was sent. */
  boolean rejectsRequest() {
    return switch (error.code()) {
      case INVALID_ARGUMENT,
          OUT_OF_RANGE,
          NOT_FOUND,
          FAILED_PRECONDITION,
          UNIMPLEMENTED,
          UNAUTHENTICATED,
          PERMISSION_DENIED ->
          true;
      default -> false;
    };
  }

  private static Optional<ErrorInfo> errorInfo(byte[] details) {
    try {
      for (Any detail :
          com.google.rpc.Status.parseFrom(details == null ? new byte[0] : details)
              .getDetailsList()) {
        if (detail.is(ErrorInfo.class)
            && detail.unpack(ErrorInfo.class).getDomain().equals("etalon.dev")) {
          return Optional.of(detail.unpack(ErrorInfo.class));
        }
      }
    } catch (InvalidProtocolBufferException _) {
      // The details are a proxy's.
    }
    return Optional.empty();
  }
}
