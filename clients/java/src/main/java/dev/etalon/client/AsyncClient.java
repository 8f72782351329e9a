package dev.etalon.client;

import dev.etalon.client.internal.Wire;
import io.grpc.Status.Code;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * The calls of {@link Client} that have one result, without blocking. {@link Client#async} returns
 * it.
 *
 * <p>A wrong argument throws at once, and a failed call completes with an {@link EtalonException}.
 * Cancelling a future ends its retries, but a write may still be applied.
 */
public final class AsyncClient {
  private final Settings settings;

  AsyncClient(Settings settings) {
    this.settings = settings;
  }

  /** See {@link Client#get}. */
  public CompletableFuture<Optional<byte[]>> get(Key key) {
    return UnaryCall.read(settings, Methods.GET, getRequest(key), AsyncClient::value);
  }

  /** See {@link Client#getEntry}. */
  public CompletableFuture<Optional<Entry>> getEntry(Key key) {
    return UnaryCall.read(
        settings,
        Methods.GET,
        getRequest(key),
        got ->
            got.getFound()
                ? Optional.of(Entry.of(key, got.getValue(), got.getExpiresAtMillis()))
                : Optional.empty());
  }

  /** See {@link Client#getMany}. */
  public CompletableFuture<List<Optional<byte[]>>> getMany(List<Key> keys) {
    var request =
        Wire.BatchGetRequest.newBuilder()
            .addAllRequests(keys.stream().map(this::getRequest).toList());
    return UnaryCall.read(
        settings,
        Methods.BATCH_GET,
        request.build(),
        got -> got.getResponsesList().stream().map(AsyncClient::value).toList());
  }

  /** See {@link Client#put(Key, byte[])}. */
  public CompletableFuture<Void> put(Key key, byte[] value) {
    var request =
        Wire.WriteRequest.newBuilder()
            .setShardingKey(key.shardingKey().wire)
            .setSpace(key.space())
            .setKey(key.bytes)
            .setValue(Arguments.value(value));
    return UnaryCall.write(
        settings,
        request.getShardingKey(),
        Methods.PUT,
        id -> request.setRequestId(id).build(),
        response -> null);
  }

  /** See {@link Client#put(Key, byte[], Expiry)}. */
  public CompletableFuture<Void> put(Key key, byte[] value, Expiry expiry) {
    return mutate(new Transaction().put(key, value, expiry), response -> null);
  }

  /** See {@link Client#insert}. */
  public CompletableFuture<Void> insert(Key key, byte[] value, Expiry expiry) {
    return change(
        key, expiry.set(key.change().setInsert(Arguments.value(value))), response -> null);
  }

  /** See {@link Client#update}. */
  public CompletableFuture<Void> update(Key key, byte[] value, Expiry expiry) {
    return change(
        key, expiry.set(key.change().setUpdate(Arguments.value(value))), response -> null);
  }

  /** See {@link Client#getAndPut}. */
  public CompletableFuture<Optional<byte[]>> getAndPut(Key key, byte[] value, Expiry expiry) {
    var change =
        key.change().setPut(Arguments.value(value)).setPrevious(Wire.Previous.PREVIOUS_VALUE);
    return change(key, expiry.set(change), response -> value(response.getPrevious(0)));
  }

  /** See {@link Client#delete}. */
  public CompletableFuture<Void> delete(Key key) {
    return mutate(new Transaction().delete(key), response -> null);
  }

  /** See {@link Client#remove}. */
  public CompletableFuture<Boolean> remove(Key key) {
    return change(
        key,
        key.change().setDelete(true).setPrevious(Wire.Previous.PREVIOUS_FOUND),
        response -> response.getPrevious(0).getFound());
  }

  /** See {@link Client#getAndDelete}. */
  public CompletableFuture<Optional<byte[]>> getAndDelete(Key key) {
    return change(
        key,
        key.change().setDelete(true).setPrevious(Wire.Previous.PREVIOUS_VALUE),
        response -> value(response.getPrevious(0)));
  }

  /** See {@link Client#increment(Key, long)}. */
  public CompletableFuture<Long> increment(Key key, long by) {
    return increment(key, by, Expiry.DEFAULT);
  }

  /** See {@link Client#increment(Key, long, Expiry)}. */
  public CompletableFuture<Long> increment(Key key, long by, Expiry ifMissing) {
    return mutate(
        new Transaction().increment(key, by, ifMissing), response -> response.getCounters(0));
  }

  /** See {@link Client#touch}. */
  public CompletableFuture<Boolean> touch(Key key, Expiry expiry) {
    return mutate(new Transaction().touch(key, expiry), response -> response.getTouched(0));
  }

  /** See {@link Client#commit}. */
  public CompletableFuture<Transaction.Result> commit(Transaction transaction) {
    return mutate(
        transaction,
        response -> new Transaction.Result(response.getCountersList(), response.getTouchedList()));
  }

  /** See {@link Client#call}. */
  public CompletableFuture<String> call(ShardingKey shardingKey, String function, String argsJson) {
    var request =
        Wire.CallRequest.newBuilder()
            .setShardingKey(shardingKey.wire)
            .setFunction(Arguments.name("a function", function))
            .setArgsJson(Arguments.text("an argument", argsJson))
            .setRead(settings.read());
    // The client cannot tell whether a function writes. Only one that runs on the leader can.
    if (settings.read().getMode() != Wire.ReadMode.READ_MODE_LEADER) {
      settings.rejectRequestId("only ReadMode.LEADER lets a function write");
      return UnaryCall.read(
          settings, Methods.CALL, request.build(), Wire.CallResponse::getResultJson);
    }
    return UnaryCall.write(
        settings,
        shardingKey.wire,
        Methods.CALL,
        id -> request.setRequestId(id).build(),
        Wire.CallResponse::getResultJson);
  }

  /** See {@link Client#scanPage}. */
  public CompletableFuture<Page> scanPage(Scan scan) {
    CompletableFuture<Page> result = new CompletableFuture<>();
    readPage(scan, settings.countDown(), result);
    return result;
  }

  private void readPage(Scan scan, Supplier<Settings> rest, CompletableFuture<Page> result) {
    var request = scan.wire.toBuilder().setRead(settings.read()).build();
    var attempt =
        UnaryCall.read(rest.get(), Methods.SCAN_PAGE, request, page -> Page.of(request, page));
    result.whenComplete((page, error) -> attempt.cancel(true));
    attempt.whenComplete((page, error) -> {
      if (error != null) {
        result.completeExceptionally(error);
      } else if (page.entries().isEmpty() && page.nextToken().isPresent()) {
        readPage(scan.after(page.nextToken().get()), rest, result);
      } else {
        result.complete(page);
      }
    });
  }

  private Wire.GetRequest getRequest(Key key) {
    return Wire.GetRequest.newBuilder()
        .setShardingKey(key.shardingKey().wire)
        .setSpace(key.space())
        .setKey(key.bytes)
        .setRead(settings.read())
        .build();
  }

  private static Optional<byte[]> value(Wire.GetResponse response) {
    return response.getFound() ? Optional.of(response.getValue().toByteArray()) : Optional.empty();
  }

  private <T> CompletableFuture<T> change(
      Key key, Wire.Change.Builder change, Function<Wire.MutateResponse, T> convert) {
    return mutate(new Transaction().add(key.shardingKey(), change), convert);
  }

  private <T> CompletableFuture<T> mutate(
      Transaction transaction, Function<Wire.MutateResponse, T> convert) {
    Wire.MutateRequest request = transaction.request();
    return UnaryCall.write(
        settings,
        request.getShardingKey(),
        Methods.MUTATE,
        id -> request.toBuilder().setRequestId(id).build(),
        response -> convert.apply(checked(request, response)));
  }

  private static Wire.MutateResponse checked(
      Wire.MutateRequest request, Wire.MutateResponse response) {
    int[] missing = {
      response.getPreviousCount(), response.getCountersCount(), response.getTouchedCount()
    };
    for (Wire.Change change : request.getChangesList()) {
      missing[0] -= change.getPrevious() == Wire.Previous.PREVIOUS_NONE ? 0 : 1;
      missing[1] -= change.hasIncrement() ? 1 : 0;
      missing[2] -= change.hasTouch() ? 1 : 0;
    }
    if (!Arrays.equals(missing, new int[3])) {
      throw Failure.error(
          Code.UNKNOWN,
          "",
          "the result does not match the write. Was its request ID used for another write?");
    }
    return response;
  }
}
