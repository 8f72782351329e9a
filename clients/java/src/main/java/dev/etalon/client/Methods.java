package dev.etalon.client;

import com.google.protobuf.Empty;
import com.google.protobuf.Message;
import dev.etalon.client.internal.Wire;
import io.grpc.MethodDescriptor;
import io.grpc.protobuf.ProtoUtils;

/** The gRPC methods that the client calls. */
final class Methods {
  private static final String STORE = "etalon.api.v1.Store/";
  static final MethodDescriptor<Wire.GetRequest, Wire.GetResponse> GET =
      unary(
          STORE + "Get",
          Wire.GetRequest.getDefaultInstance(),
          Wire.GetResponse.getDefaultInstance());
  static final MethodDescriptor<Wire.BatchGetRequest, Wire.BatchGetResponse> BATCH_GET =
      unary(
          STORE + "BatchGet",
          Wire.BatchGetRequest.getDefaultInstance(),
          Wire.BatchGetResponse.getDefaultInstance());
  static final MethodDescriptor<Wire.WriteRequest, Wire.WriteResponse> PUT =
      unary(
          STORE + "Put",
          Wire.WriteRequest.getDefaultInstance(),
          Wire.WriteResponse.getDefaultInstance());
  static final MethodDescriptor<Wire.MutateRequest, Wire.MutateResponse> MUTATE =
      unary(
          STORE + "Mutate",
          Wire.MutateRequest.getDefaultInstance(),
          Wire.MutateResponse.getDefaultInstance());
  static final MethodDescriptor<Wire.ScanPageRequest, Wire.ScanPageResponse> SCAN_PAGE =
      unary(
          STORE + "ScanPage",
          Wire.ScanPageRequest.getDefaultInstance(),
          Wire.ScanPageResponse.getDefaultInstance());
  static final MethodDescriptor<Wire.CallRequest, Wire.CallResponse> CALL =
      unary(
          STORE + "Call",
          Wire.CallRequest.getDefaultInstance(),
          Wire.CallResponse.getDefaultInstance());
  static final MethodDescriptor<Wire.ScanRequest, Wire.ScanResponse> SCAN =
      stream(
          STORE + "Scan",
          Wire.ScanRequest.getDefaultInstance(),
          Wire.ScanResponse.getDefaultInstance());
  static final MethodDescriptor<Wire.MapCallRequest, Wire.MapCallResponse> MAP_CALL =
      stream(
          STORE + "MapCall",
          Wire.MapCallRequest.getDefaultInstance(),
          Wire.MapCallResponse.getDefaultInstance());
  static final MethodDescriptor<Wire.WatchRequest, Wire.WatchResponse> WATCH =
      stream(
          STORE + "Watch",
          Wire.WatchRequest.getDefaultInstance(),
          Wire.WatchResponse.getDefaultInstance());
  static final MethodDescriptor<Wire.WatchRequest, Wire.ConfirmWatchResponse> CONFIRM_WATCH =
      unary(
          STORE + "ConfirmWatch",
          Wire.WatchRequest.getDefaultInstance(),
          Wire.ConfirmWatchResponse.getDefaultInstance());

  static final MethodDescriptor<Empty, Empty> HEALTH =
      unary("grpc.health.v1.Health/Check", Empty.getDefaultInstance(), Empty.getDefaultInstance());

  private Methods() {}

  private static <Q extends Message, R extends Message> MethodDescriptor<Q, R> unary(
      String name, Q request, R response) {
    return MethodDescriptor.newBuilder(
            ProtoUtils.marshaller(request), ProtoUtils.marshaller(response))
        .setFullMethodName(name)
        .setType(MethodDescriptor.MethodType.UNARY)
        .build();
  }

  private static <Q extends Message, R extends Message> MethodDescriptor<Q, R> stream(
      String name, Q request, R response) {
    return unary(name, request, response).toBuilder()
        .setType(MethodDescriptor.MethodType.SERVER_STREAMING)
        .build();
  }
}
