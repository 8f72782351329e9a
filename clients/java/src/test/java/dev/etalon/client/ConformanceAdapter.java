package dev.etalon.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.Gson;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import io.grpc.Server;
import io.grpc.netty.shaded.io.grpc.netty.GrpcSslContexts;
import io.grpc.netty.shaded.io.grpc.netty.NettyServerBuilder;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.stream.Stream;

/** Runs the lines of clients/conformance/README.md through the client's public API. */
final class ConformanceAdapter {
  private static final Gson GSON = new Gson();
  private static final Map<String, Object> EMPTY = Map.of();

  private final Client client;
  private final JsonObject line;
  private final JsonObject request;

  private ConformanceAdapter(Client shared, JsonObject line) {
    this.line = line;
    request = line.getAsJsonObject("request");
    Client view =
        line.has("timeout_ms")
            ? shared.withTimeout(Duration.ofMillis(number(line, "timeout_ms")))
            : shared;
    if (line.has("request_id_text")) {
      view = view.withRequestId(RequestId.parse(text(line, "request_id_text")));
    } else if (request.has("requestId")) {
      JsonObject id = object(request, "requestId");
      view =
          view.withRequestId(
              RequestId.parse(
                  String.format(
                      "%016x-%d-%d-%d",
                      Long.parseUnsignedLong(text(id, "client")),
                      number(id, "sequence"),
                      number(id, "ttlMillis"),
                      number(id, "expiresAtMillis"))));
    }
    JsonObject read = object(request, "read");
    if (read.has("mode")) {
      ReadMode mode = ReadMode.valueOf(text(read, "mode").replace("READ_MODE_", ""));
      long staleness = number(read, "maxStalenessMillis");
      view =
          staleness == 0
              ? view.withReadMode(mode)
              : view.withReadMode(mode, Duration.ofMillis(staleness));
    }
    client = view;
  }

  /**
   * Loads gRPC's classes before any call has a deadline. With a dozen new JVMs on a slow host, that
   * takes longer than the default timeout.
   */
  private static void warmUp() throws IOException {
    GrpcSslContexts.forClient().build();
    Server server =
        NettyServerBuilder.forAddress(new InetSocketAddress("127.0.0.1", 0)).build().start();
    try (Client client = Client.builder().addresses("127.0.0.1:" + server.getPort()).build()) {
      client.withTimeout(Duration.ofMinutes(2)).get(Key.of("a", "s", "k"));
    } catch (EtalonException _) {
      // The server has no methods.
    } finally {
      server.shutdownNow();
    }
  }

  public static void main(String[] args) throws IOException {
    warmUp();
    Client.Builder builder = Client.builder().addresses(args[0]);
    Optional.ofNullable(System.getenv("ETALON_SECRET_DIR"))
        .map(Path::of)
        .ifPresent(builder::secretDirectory);
    PrintStream out = new PrintStream(System.out, true, UTF_8);
    try (Client client = builder.build();
        ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
      new BufferedReader(new InputStreamReader(System.in, UTF_8))
          .lines()
          .forEach(text ->
              threads.execute(() ->
                  out.println(
                      GSON.toJson(
                          answer(client, JsonParser.parseString(text).getAsJsonObject())))));
    }
  }

  private static Map<String, Object> answer(Client client, JsonObject line) {
    Object error;
    try {
      return Map.of("id", line.get("id"), "response", new ConformanceAdapter(client, line).run());
    } catch (EtalonException e) {
      error = errorJson(e);
    } catch (IllegalArgumentException e) {
      error =
          Map.of(
              "type",
              "InvalidArgument",
              "code",
              3,
              "reason",
              "MALFORMED",
              "message",
              e.getMessage());
    } catch (RuntimeException e) {
      error = Map.of("type", "Error", "code", 2, "message", e.toString());
    }
    return Map.of("id", line.get("id"), "error", error);
  }

  private Object run() {
    switch (text(line, "op")) {
      case "get":
        return found(client.get(key(request)));
      case "get_record":
        return client.getEntry(key(request)).map(ConformanceAdapter::entryJson).orElse(EMPTY);
      case "batch_get":
        List<Key> keys =
            list(request, "requests").stream()
                .map(get -> Key.of(shardingKey(get), text(get, "space"), bytes(get, "key")))
                .toList();
        return Map.of(
            "responses", client.getMany(keys).stream().map(ConformanceAdapter::found).toList());
      case "put":
        client.put(key(request), bytes(request, "value"));
        return EMPTY;
      case "insert":
        client.insert(key(request), bytes(request, "value"), Expiry.DEFAULT);
        return EMPTY;
      case "update":
        client.update(key(request), bytes(request, "value"), Expiry.DEFAULT);
        return EMPTY;
      case "delete":
        client.delete(key(request));
        return EMPTY;
      case "change":
        return change(list(request, "changes").getFirst());
      case "txn", "mutate":
        return commit();
      case "scan_page":
        Page page = client.scanPage(scan(object(request, "range")));
        return Map.of(
            "records",
            page.entries().stream().map(ConformanceAdapter::entryJson).toList(),
            "nextPageToken",
            page.nextToken().orElse(""));
      case "scan_range":
        return records(client.scan(scan(object(request, "range"))));
      case "scan":
        return records(
            request.has("shardingKey") && !text(request, "space").isEmpty()
                ? client.scan(scan(request))
                : client.scanAll(scope()));
      case "call":
        return Map.of(
            "resultJson",
            client.call(
                shardingKey(request), text(request, "function"), text(request, "argsJson")));
      case "map_call":
        return mapCall();
      case "watch":
        return watch();
      case "new_request_id":
        return Map.of(
            "text", RequestId.create(Duration.ofMillis(number(request, "ttlMillis"))).toString());
      default:
        throw new UnsupportedOperationException(text(line, "op"));
    }
  }

  private Object change(JsonObject change) {
    String previous = text(change, "previous");
    if (change.has("increment")) {
      return Map.of(
          "counters",
          List.of(client.increment(key(change), number(change, "increment"), expiry(change))));
    }
    if (change.has("touch")) {
      return Map.of("touched", List.of(client.touch(key(change), expiry(change))));
    }
    if (previous.equals("PREVIOUS_FOUND")) {
      return Map.of("previous", List.of(Map.of("found", client.remove(key(change)))));
    }
    if (previous.equals("PREVIOUS_VALUE")) {
      return Map.of(
          "previous",
          List.of(
              found(
                  change.has("put")
                      ? client.getAndPut(key(change), bytes(change, "put"), expiry(change))
                      : client.getAndDelete(key(change)))));
    }
    if (change.has("put")) {
      client.put(key(change), bytes(change, "put"), expiry(change));
    } else if (change.has("insert")) {
      client.insert(key(change), bytes(change, "insert"), expiry(change));
    } else if (change.has("update")) {
      client.update(key(change), bytes(change, "update"), expiry(change));
    } else {
      commit();
    }
    return EMPTY;
  }

  private Object commit() {
    Transaction transaction = new Transaction();
    for (JsonObject one : list(request, "conditions")) {
      if (one.has("equals")) {
        transaction.ifEquals(key(one), bytes(one, "equals"));
      } else if (flag(one, "exists")) {
        transaction.ifExists(key(one));
      } else {
        transaction.ifAbsent(key(one));
      }
    }
    for (JsonObject one : list(request, request.has("changes") ? "changes" : "mutations")) {
      if (one.has("put")) {
        transaction.put(key(one), bytes(one, "put"), expiry(one));
      } else if (one.has("increment")) {
        transaction.increment(key(one), number(one, "increment"), expiry(one));
      } else if (one.has("touch")) {
        transaction.touch(key(one), expiry(one));
      } else if (one.has("deleteRange")) {
        transaction.deleteRange(
            shardingKey(request), text(one, "space"), range(object(one, "deleteRange")));
      } else if (one.has("deleteAll")) {
        transaction.deleteAll(shardingKey(request));
      } else {
        transaction.delete(key(one));
      }
    }
    Transaction.Result result = client.commit(transaction);
    return Map.of("counters", result.counters(), "touched", result.touched());
  }

  private Scan scan(JsonObject bounds) {
    Scan scan =
        Scan.of(shardingKey(request), text(request, "space"))
            .range(range(bounds))
            .after(text(request, "pageToken"));
    scan = flag(request, "reverse") ? scan.reverse() : scan;
    scan = flag(request, "keysOnly") ? scan.keysOnly() : scan;
    return number(request, "limit") == 0 ? scan : scan.limit((int) number(request, "limit"));
  }

  private Scope scope() {
    Scope scope =
        request.has("bucket") ? Scope.bucket((int) number(request, "bucket")) : Scope.COLLECTION;
    scope = request.has("shardingKey") ? Scope.shardingKey(shardingKey(request)) : scope;
    scope = text(request, "space").isEmpty() ? scope : scope.space(text(request, "space"));
    return number(request, "limit") == 0 ? scope : scope.limit(number(request, "limit"));
  }

  private Object mapCall() {
    MapCall map = MapCall.of(text(request, "function"), text(request, "argsJson"));
    if (flag(line, "no_buckets") || request.has("buckets")) {
      map = map.buckets(elements(request, "buckets").map(JsonElement::getAsInt).toList());
    }
    try (Stream<MapResult> results =
        flag(request, "write") ? client.mapWrite(map).stream() : client.mapCall(map).stream()) {
      return Map.of(
          "results",
          results
              .map(one ->
                  one.error().isPresent()
                      ? Map.of("bucket", one.bucket(), "error", errorJson(one.error().get()))
                      : Map.of(
                          "bucket", one.bucket(), "level", one.level(), "resultJson", one.json()))
              .toList());
    }
  }

  private Object watch() {
    String[] spaces =
        elements(request, "spaces").map(JsonElement::getAsString).toArray(String[]::new);
    Watch watch = spaces.length == 0 ? Watch.ALL : Watch.ALL.spaces(spaces);
    watch = request.has("shardingKey") ? watch.shardingKey(shardingKey(request)) : watch;
    watch =
        request.has("parts") || request.has("part")
            ? watch.part((int) number(request, "part"), (int) number(request, "parts"))
            : watch;
    watch =
        text(request, "resumeToken").isEmpty()
            ? watch
            : watch.resume(bytes(request, "resumeToken"));
    watch = text(request, "consumer").isEmpty() ? watch : watch.consumer(text(request, "consumer"));
    List<Object> events = new ArrayList<>();
    try (Cursor<ChangeBatch> batches = client.watch(watch)) {
      for (ChangeBatch batch : batches) {
        batch.events().forEach(event -> events.add(eventJson(event)));
        if (events.size() >= number(line, "events")) {
          return Map.of("events", events, "resumeToken", base64(batch.token()));
        }
      }
    }
    throw new IllegalStateException("the watch has ended");
  }

  private Key key(JsonObject message) {
    return Key.of(shardingKey(request), text(message, "space"), bytes(message, "key"));
  }

  private static ShardingKey shardingKey(JsonObject message) {
    JsonObject key = object(message, "shardingKey");
    if (key.has("int")) {
      return ShardingKey.of(number(key, "int"));
    }
    if (key.has("routingValue")) {
      return ShardingKey.routingValue(Long.parseUnsignedLong(text(key, "routingValue")));
    }
    return key.has("text") ? ShardingKey.of(text(key, "text")) : ShardingKey.of(bytes(key, "raw"));
  }

  private static Range range(JsonObject bounds) {
    Range range = bounds.has("prefix") ? Range.prefix(bytes(bounds, "prefix")) : Range.ALL;
    range = bounds.has("start") ? range.from(bytes(bounds, "start")) : range;
    return bounds.has("end") ? range.before(bytes(bounds, "end")) : range;
  }

  private static Expiry expiry(JsonObject change) {
    JsonObject expiry = object(change, "expiry");
    if (expiry.has("ttlMillis")) {
      return Expiry.after(Duration.ofMillis(number(expiry, "ttlMillis")));
    }
    if (expiry.has("atMillis")) {
      return Expiry.at(Instant.ofEpochMilli(number(expiry, "atMillis")));
    }
    if (expiry.has("never")) {
      return Expiry.NEVER;
    }
    return expiry.has("keep") ? Expiry.KEEP : Expiry.DEFAULT;
  }

  private static Object found(Optional<byte[]> value) {
    return value.isEmpty() ? EMPTY : Map.of("found", true, "value", base64(value.get()));
  }

  private static Object records(Cursor<Entry> cursor) {
    try (cursor) {
      return Map.of("records", cursor.stream().map(ConformanceAdapter::entryJson).toList());
    }
  }

  private static Map<String, Object> entryJson(Entry entry) {
    return Map.of(
        "found",
        true,
        "shardingKey",
        keyJson(entry.key().shardingKey()),
        "space",
        entry.key().space(),
        "key",
        base64(entry.key().bytes()),
        "value",
        base64(entry.value()),
        "expiresAtMillis",
        millis(entry.expiresAt()));
  }

  private static Object keyJson(ShardingKey key) {
    if (!key.isString()) {
      return Map.of(key.isRoutingValue() ? "routingValue" : "int", key.toString());
    }
    return ShardingKey.of(key.toString()).equals(key)
        ? Map.of("text", key.toString())
        : Map.of("raw", base64(key.asBytes()));
  }

  private static Object eventJson(ChangeBatch.Event event) {
    List<Object> changes = new ArrayList<>();
    for (ChangeBatch.Change change : event.changes()) {
      String key = base64(change.key().bytes());
      Map<String, Object> json =
          new HashMap<>(
              Map.of(
                  "shardingKeyIndex",
                  changes.size(),
                  "space",
                  change.key().space(),
                  "key",
                  key,
                  "expiresAtMillis",
                  millis(change.expiresAt())));
      json.putAll(
          switch (change.kind()) {
            case PUT -> Map.of("put", base64(change.value()));
            case DELETE -> Map.of("delete", true);
            case EXPIRED -> Map.of("expired", true);
            case DELETE_RANGE ->
                Map.of(
                    "key",
                    "",
                    "deleteRange",
                    Map.of("start", key, "end", base64(change.end().orElse(new byte[0]))));
          });
      change.removesKeyless().ifPresent(keyless -> json.put("removesKeyless", keyJson(keyless)));
      changes.add(json);
    }
    return Map.of(
        "shardingKeys",
        event.changes().stream().map(one -> keyJson(one.key().shardingKey())).toList(),
        "timeMillis",
        millis(Optional.of(event.time())),
        "changes",
        changes);
  }

  private static Object errorJson(EtalonException error) {
    String type =
        error.getClass() == EtalonException.class ? "Error" : error.getClass().getSimpleName();
    Map<String, Object> json =
        new HashMap<>(
            Map.of(
                "type",
                type,
                "code",
                error.code().value(),
                "reason",
                error.reason(),
                "message",
                error.getMessage()));
    switch (error) {
      case EtalonException.OutcomeUnknown unknown ->
          json.put("request_id", unknown.requestId().toString());
      case EtalonException.ConditionFailed failed ->
          json.put("metadata", Map.of("condition", Integer.toString(failed.index())));
      case EtalonException.FunctionFailed failed ->
          json.put(
              "metadata", Map.of("code", failed.functionCode(), "traceback", failed.traceback()));
      default -> {}
    }
    return json;
  }

  private static String millis(Optional<Instant> time) {
    return time.map(Instant::toEpochMilli).orElse(0L).toString();
  }

  private static String base64(byte[] bytes) {
    return Base64.getEncoder().encodeToString(bytes);
  }

  private static String text(JsonObject message, String field) {
    return message.has(field) ? message.get(field).getAsString() : "";
  }

  private static byte[] bytes(JsonObject message, String field) {
    return Base64.getDecoder().decode(text(message, field));
  }

  private static long number(JsonObject message, String field) {
    return message.has(field) ? message.get(field).getAsLong() : 0;
  }

  private static boolean flag(JsonObject message, String field) {
    return message.has(field) && message.get(field).getAsBoolean();
  }

  private static JsonObject object(JsonObject message, String field) {
    return message.has(field) ? message.getAsJsonObject(field) : new JsonObject();
  }

  private static Stream<JsonElement> elements(JsonObject message, String field) {
    return message.has(field) ? message.getAsJsonArray(field).asList().stream() : Stream.empty();
  }

  private static List<JsonObject> list(JsonObject message, String field) {
    return elements(message, field).map(JsonElement::getAsJsonObject).toList();
  }
}
