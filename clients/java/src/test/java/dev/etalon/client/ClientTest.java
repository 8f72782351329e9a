package dev.etalon.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.Any;
import com.google.rpc.ErrorInfo;
import dev.etalon.client.internal.Wire;
import io.grpc.Context;
import io.grpc.MethodDescriptor;
import io.grpc.Server;
import io.grpc.ServerServiceDefinition;
import io.grpc.Status;
import io.grpc.Status.Code;
import io.grpc.netty.shaded.io.grpc.netty.NettyServerBuilder;
import io.grpc.protobuf.StatusProto;
import io.grpc.stub.ServerCalls;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiConsumer;
import java.util.function.Function;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** What the conformance suite cannot reach: the language's own API, and routers that misbehave. */
@Timeout(120)
class ClientTest {
  private static final Key KEY = Key.of("a", "s", "k");
  private static final byte[] VALUE = {1};

  private ServerServiceDefinition service;
  private Server server;
  private Client client;

  private <Q, R> void connect(
      MethodDescriptor<Q, R> method, BiConsumer<Q, StreamObserver<R>> handler) throws IOException {
    service =
        ServerServiceDefinition.builder(method.getServiceName())
            .addMethod(method, ServerCalls.<Q, R>asyncServerStreamingCall(handler::accept))
            .build();
    server =
        NettyServerBuilder.forAddress(new InetSocketAddress("127.0.0.1", 0))
            .addService(service)
            .build()
            .start();
    client = Client.builder().addresses("127.0.0.1:" + server.getPort()).build();
  }

  @AfterEach
  void stop() {
    Optional.ofNullable(client).ifPresent(Client::close);
    Optional.ofNullable(server).ifPresent(Server::shutdownNow);
  }

  private static Exception status(Code code, String reason, Map<String, String> metadata) {
    ErrorInfo info =
        ErrorInfo.newBuilder()
            .setDomain("etalon.dev")
            .setReason(reason)
            .putAllMetadata(metadata)
            .build();
    return StatusProto.toStatusException(
        com.google.rpc.Status.newBuilder()
            .setCode(code.value())
            .addDetails(Any.pack(info))
            .build());
  }

  @Test
  void rejectsWrongInput() {
    List<Runnable> wrong =
        List.of(
            () -> Range.prefix(""),
            () -> Range.ALL.before(new byte[0]),
            () -> Scan.of("a", ""),
            () -> Scope.COLLECTION.space(""),
            () -> Scope.bucket(-1),
            Watch.ALL::spaces,
            () -> Watch.ALL.resume(new byte[0]),
            () -> ShardingKey.of("a" + (char) 0xD800),
            () -> ShardingKey.of((char) 0xDC00 + "a"),
            () -> Expiry.after(Duration.ZERO),
            () -> new Transaction().delete(KEY).delete(Key.of("b", "s", "k")),
            () -> RequestId.parse("1-2-3-4"),
            () -> Client.builder().build(),
            () -> Client.builder().addresses("router").build());
    wrong.forEach(call -> assertThrows(IllegalArgumentException.class, call::run));
    assertThrows(NullPointerException.class, () -> Scan.of((String) null, "s"));
    assertThrows(NullPointerException.class, () -> Watch.ALL.shardingKey(null));
  }

  @Test
  void interruptLeavesTheOutcomeOfSentWritesUnknown() throws IOException {
    Thread caller = Thread.currentThread();
    connect(Methods.PUT, (request, response) -> caller.interrupt());
    assertEquals(
        Code.CANCELLED,
        assertThrows(EtalonException.OutcomeUnknown.class, () -> client.put(KEY, VALUE)).code());
    assertTrue(Thread.interrupted());
  }

  @Test
  void closeLeavesTheOutcomeUnknownOnlyOfSentWrites() throws IOException {
    connect(Methods.PUT, (request, response) -> client.close());
    assertThrows(EtalonException.OutcomeUnknown.class, () -> client.put(KEY, VALUE));
    assertEquals(
        EtalonException.class,
        assertThrows(EtalonException.class, () -> client.put(KEY, VALUE)).getClass());
  }

  @Test
  void functionsThatCannotWriteRejectRequestIds() throws IOException {
    connect(Methods.PUT, (request, response) -> {});
    Client view = client.withRequestId(RequestId.create());
    assertThrows(IllegalArgumentException.class, () -> view.mapCall(MapCall.of("m.f", "1")));
    assertThrows(
        IllegalArgumentException.class,
        () -> view.withReadMode(ReadMode.NEAREST).call(KEY.shardingKey(), "m.f", "1"));
  }

  @Test
  void cancellingFuturesCancelsTheirAttempts() throws Exception {
    assertCancels(Methods.GET, async -> async.get(KEY));
  }

  @Test
  void cancellingPagesCancelsTheirAttempts() throws Exception {
    assertCancels(Methods.SCAN_PAGE, async -> async.scanPage(Scan.of("a", "s")));
  }

  private void assertCancels(
      MethodDescriptor<?, ?> method, Function<AsyncClient, CompletableFuture<?>> call)
      throws Exception {
    CountDownLatch arrived = new CountDownLatch(1);
    CountDownLatch cancelled = new CountDownLatch(1);
    connect(
        method,
        (request, response) -> {
          Context.current().addListener(context -> cancelled.countDown(), Runnable::run);
          arrived.countDown();
        });
    CompletableFuture<?> future = call.apply(client.withTimeout(Duration.ofHours(1)).async());
    arrived.await();
    assertTrue(future.cancel(true));
    cancelled.await();
  }

  @Test
  void writesThatAreCutForTheirCredentialsMayHaveBeenApplied() throws IOException {
    var errors =
        new LinkedBlockingQueue<>(
            List.of(
                Status.UNAUTHENTICATED.asException(), status(Code.UNAUTHENTICATED, "", Map.of())));
    connect(Methods.PUT, (request, response) -> response.onError(errors.remove()));
    assertThrows(EtalonException.OutcomeUnknown.class, () -> client.put(KEY, VALUE));
    assertThrows(EtalonException.Unauthenticated.class, () -> client.put(KEY, VALUE));
  }

  @Test
  void correctsTheClockOnlyWhileNoAttemptCanHaveBeenApplied() throws IOException {
    long shardTime = System.currentTimeMillis() + 3_600_000;
    AtomicBoolean lose = new AtomicBoolean();
    connect(
        Methods.PUT,
        (request, response) -> {
          if (lose.getAndSet(false)) {
            response.onError(Status.UNAVAILABLE.asException());
          } else if (request.getRequestId().getExpiresAtMillis() <= shardTime) {
            response.onError(
                status(
                    Code.FAILED_PRECONDITION,
                    "REQUEST_EXPIRED",
                    Map.of("time_millis", Long.toString(shardTime))));
          } else {
            response.onNext(Wire.WriteResponse.getDefaultInstance());
            response.onCompleted();
          }
        });
    client.put(KEY, VALUE);
    lose.set(true);
    assertThrows(EtalonException.OutcomeUnknown.class, () -> client.put(KEY, VALUE));
  }

  @Test
  void failedCursorsNeverLookComplete() throws IOException {
    connect(
        Methods.SCAN,
        (request, response) -> response.onError(status(Code.DATA_LOSS, "CORRUPT", Map.of())));
    Iterator<Entry> entries = client.scanAll(Scope.COLLECTION).iterator();
    assertThrows(EtalonException.class, entries::hasNext);
    assertThrows(EtalonException.class, entries::hasNext);
  }

  @Test
  void closedScansEndAtOnceAndNeverLookComplete() throws IOException {
    CompletableFuture<Cursor<Entry>> cursor = new CompletableFuture<>();
    connect(Methods.SCAN_PAGE, (request, response) -> cursor.join().close());
    cursor.complete(client.withTimeout(Duration.ofHours(1)).scan(Scan.of("a", "s")));
    assertEquals(
        Code.CANCELLED, assertThrows(EtalonException.class, cursor.join().stream()::count).code());
  }

  @Test
  void theTimeBeforeAnIterationDoesNotCount() throws Exception {
    connect(
        Methods.SCAN,
        (request, response) -> {
          response.onNext(Wire.ScanResponse.getDefaultInstance());
          response.onCompleted();
        });
    client.close();
    Duration timeout = Duration.ofSeconds(5);
    client = Client.builder().addresses("127.0.0.1:" + server.getPort()).timeout(timeout).build();
    Cursor<Entry> entries = client.scanAll(Scope.COLLECTION);
    Thread.sleep(timeout.toMillis() + 1);
    assertFalse(entries.iterator().hasNext());
  }

  @Test
  void parallelStreamsDoNotReadAhead() throws IOException {
    connect(
        Methods.WATCH,
        (request, response) -> response.onNext(Wire.WatchResponse.getDefaultInstance()));
    Cursor<ChangeBatch> batches = client.watch(Watch.ALL);
    assertEquals(1, batches.stream().parallel().peek(batch -> batches.close()).toList().size());
  }

  @Test
  void furtherBoundsOnlyNarrowRanges() {
    assertEquals(
        Range.ALL.from("m").before("p").wire,
        Range.ALL.from("b").from("m").from("a").before("x").before("p").before("ä").wire);
  }

  @Test
  void requestIdsShareNoStateThatSnapshotsCouldCopy() {
    assertTrue(RequestId.create().client != RequestId.create().client);
  }

  @Test
  void replacesConnectionsThatStallInTheirHandshake() throws IOException {
    connect(
        Methods.GET,
        (request, response) -> response.onError(status(Code.NOT_FOUND, "UNKNOWN_SPACE", Map.of())));
    client.close();
    ServerSocket silent = new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"));
    client =
        Client.builder()
            .addresses("127.0.0.1:" + silent.getLocalPort())
            .timeout(Duration.ofSeconds(100))
            .build();
    try (Socket stalled = silent.accept()) {
      silent.close();
      server.shutdownNow();
      server =
          NettyServerBuilder.forAddress(stalled.getLocalSocketAddress())
              .addService(service)
              .build()
              .start();
      assertThrows(EtalonException.UnknownSpace.class, () -> client.get(KEY));
    }
  }

  @Test
  void anotherThreadEndsWatches() throws IOException {
    CompletableFuture<Cursor<ChangeBatch>> cursor = new CompletableFuture<>();
    connect(Methods.WATCH, (request, response) -> cursor.join().close());
    cursor.complete(client.watch(Watch.ALL));
    assertFalse(cursor.join().iterator().hasNext());
  }

  private static void createAuthority(Path directory) throws Exception {
    String command =
        "openssl req -x509 -newkey ed25519 -nodes -subj /CN=ca -keyout unused -out ca.crt";
    assertEquals(
        0, new ProcessBuilder(command.split(" ")).directory(directory.toFile()).start().waitFor());
  }

  @Test
  void newCredentialsGetTheirOwnGracePeriod(@TempDir Path directory) throws Exception {
    createAuthority(directory);
    for (String name : List.of("server-name", "username", "password")) {
      Files.writeString(directory.resolve(name), "old");
    }
    try (ServerSocket silent = new ServerSocket(0, 50, InetAddress.getLoopbackAddress())) {
      Routers routers = new Routers("127.0.0.1:" + silent.getLocalPort(), directory);
      Call call = new Call(new Settings(routers, 100_000, false, null, null), null);
      Failure rejection = Failure.unsent(Code.UNAUTHENTICATED, "", "withdrawn");
      call.backOff(rejection);
      Files.writeString(directory.resolve("password"), "new");
      Thread.sleep(Call.REJECTION_GRACE_MS + 1);
      call.backOff(rejection);
      Thread.sleep(Call.REJECTION_GRACE_MS + 1);
      assertThrows(EtalonException.Unauthenticated.class, () -> call.backOff(rejection));
      routers.close();
    }
  }

  @Test
  void readsSecretsFromAnyEditorAndSkipsHalfWrittenOnes(@TempDir Path directory) throws Exception {
    createAuthority(directory);
    String certificate = Files.readString(directory.resolve("ca.crt"));
    for (var charset : List.of(UTF_8, StandardCharsets.UTF_16LE, StandardCharsets.UTF_16BE)) {
      for (var file :
          Map.of(
                  "ca.crt",
                  certificate,
                  "server-name",
                  "router",
                  "username",
                  "ann",
                  "password",
                  "päss")
              .entrySet()) {
        Files.writeString(
            directory.resolve(file.getKey()),
            ((char) 0xFEFF + file.getValue() + "\n").replace("\n", "\r\n"),
            charset);
      }
      assertEquals("Basic YW5uOnDDpHNz", new Secret(directory).load().authorization());
    }
    Secret secret = new Secret(directory);
    Secret.Login login = secret.load();
    Files.writeString(directory.resolve("ca.crt"), certificate + certificate.substring(0, 100));
    assertSame(login, secret.load());
    assertTrue(
        assertThrows(
                IllegalArgumentException.class, Client.builder().secretDirectory(directory)::build)
            .getMessage()
            .contains("ca.crt"));
  }
}
