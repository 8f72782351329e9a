package dev.etalon.client;

import com.google.protobuf.ByteString;
import dev.etalon.client.internal.Wire;
import io.grpc.CallOptions;
import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.ManagedChannel;
import io.grpc.MethodDescriptor;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.StreamObserver;
import java.util.Arrays;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.function.Function;

/**
 * Compares the client with bare unary calls to one router, which have no deadline and no request
 * ID.
 */
final class Benchmark {
  private static final int IN_FLIGHT = 64;
  private static final long ROUND_MS = 2000;
  private static final int WARM_UP_ROUNDS = 4;
  private static final int ROUNDS = 5;

  private interface Work extends Function<String, CompletableFuture<?>> {}

  public static void main(String[] args) throws InterruptedException {
    ManagedChannel channel =
        Grpc.newChannelBuilder(args[0], InsecureChannelCredentials.create()).build();
    byte[] value = new byte[100];
    try (Client client = Client.builder().addresses(args[0]).build()) {
      AsyncClient async = client.async();
      compare(
          "Java put: bare",
          key ->
              bare(
                  channel,
                  Methods.PUT,
                  Wire.WriteRequest.newBuilder()
                      .setShardingKey(Wire.ShardingKey.newBuilder().setText(key))
                      .setSpace("records")
                      .setKey(ByteString.copyFromUtf8(key))
                      .setValue(ByteString.copyFrom(value))
                      .build()),
          "client",
          key -> async.put(Key.of(key, "records", key), value));
      compare(
          "Java get: bare",
          key ->
              bare(
                  channel,
                  Methods.GET,
                  Wire.GetRequest.newBuilder()
                      .setShardingKey(Wire.ShardingKey.newBuilder().setText(key))
                      .setSpace("records")
                      .setKey(ByteString.copyFromUtf8(key))
                      .build()),
          "client",
          key -> async.get(Key.of(key, "records", key)));
      compare(
          "one hot key: stored function",
          key -> async.call(ShardingKey.of("hot"), "suite.increment", "{\"key\": \"k\"}"),
          "increment",
          key -> async.increment(Key.of("hot", "counters", "k"), 1));
    }
    channel.shutdownNow();
  }

  private static <Q, R> CompletableFuture<R> bare(
      ManagedChannel channel, MethodDescriptor<Q, R> method, Q request) {
    CompletableFuture<R> future = new CompletableFuture<>();
    ClientCalls.asyncUnaryCall(
        channel.newCall(method, CallOptions.DEFAULT),
        request,
        new StreamObserver<R>() {
          @Override
          public void onNext(R response) {
            future.complete(response);
          }

          @Override
          public void onError(Throwable error) {
            future.completeExceptionally(error);
          }

          @Override
          public void onCompleted() {}
        });
    return future;
  }

  private static void compare(String firstName, Work first, String secondName, Work second)
      throws InterruptedException {
    double[][] rates = new double[2][ROUNDS];
    for (int round = -WARM_UP_ROUNDS; round < ROUNDS; round++) {
      rates[0][Math.max(round, 0)] = rate(first);
      rates[1][Math.max(round, 0)] = rate(second);
    }
    Arrays.stream(rates).forEach(Arrays::sort);
    double base = rates[0][ROUNDS / 2];
    double other = rates[1][ROUNDS / 2];
    System.out.printf(
        "%s %.0f/s, %s %.0f/s, %.0f %%%n", firstName, base, secondName, other, 100 * other / base);
  }

  private static double rate(Work work) throws InterruptedException {
    Semaphore room = new Semaphore(IN_FLIGHT);
    CompletableFuture<Void> failure = new CompletableFuture<>();
    long start = Call.now();
    long calls = 0;
    while (Call.now() < start + ROUND_MS) {
      room.acquire();
      work.apply(Long.toString(calls++ % 1000))
          .whenComplete((result, error) -> {
            Optional.ofNullable(error).ifPresent(failure::completeExceptionally);
            room.release();
          });
    }
    room.acquire(IN_FLIGHT);
    failure.getNow(null);
    return 1000.0 * calls / (Call.now() - start);
  }
}
