// An HTTP service with exact counters. POST /counters/NAME adds 1, and GET reads the counter.

import static java.nio.charset.StandardCharsets.UTF_8;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import dev.etalon.client.Client;
import dev.etalon.client.EtalonException;
import dev.etalon.client.Key;

/** Prints its port, and serves until SIGTERM. ETALON_SECRET_DIR names a user's Secret. */
void main() throws IOException {
  Client client =
      Client.builder().secretDirectory(Path.of(System.getenv("ETALON_SECRET_DIR"))).build();
  ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
  HttpServer server =
      HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
  server.createContext("/counters/", exchange -> serve(client, exchange));
  server.setExecutor(threads);
  Runtime.getRuntime()
      .addShutdownHook(
          new Thread(() -> {
            // Closing the client first would leave the outcome of the running increments unknown.
            threads.shutdown();
            try {
              threads.awaitTermination(35, TimeUnit.SECONDS);
            } catch (InterruptedException _) {
              Thread.currentThread().interrupt();
            }
            server.stop(0);
            client.close();
          }));
  server.start();
  IO.println(server.getAddress().getPort());
}

void serve(Client client, HttpExchange exchange) throws IOException {
  String name = exchange.getRequestURI().getPath().substring("/counters/".length());
  Key key = Key.of(name, "counters", "count");
  int status = 200;
  byte[] body;
  try {
    body =
        exchange.getRequestMethod().equals("POST")
            ? Long.toString(client.increment(key, 1)).getBytes(UTF_8)
            : client.get(key).orElse("0".getBytes(UTF_8));
  } catch (EtalonException e) {
    // The caller may send the request again after 503, but not after 504.
    status = e instanceof EtalonException.OutcomeUnknown ? 504 : 503;
    body = e.reason().getBytes(UTF_8);
  }
  try (exchange) {
    exchange.sendResponseHeaders(status, body.length);
    exchange.getResponseBody().write(body);
  }
}
