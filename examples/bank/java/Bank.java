// Opens accounts, moves money between them concurrently, and checks that the total is unchanged.

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.etalon.client.Client;
import dev.etalon.client.EtalonException;
import dev.etalon.client.Key;
import dev.etalon.client.MapCall;
import dev.etalon.client.ShardingKey;

static final List<String> ACCOUNTS = List.of("checking", "savings");
static final int CUSTOMERS = 100;
static final int TELLERS = 16;

void openAccounts(Client client) {
  for (int number = 0; number < CUSTOMERS; number++) {
    for (String account : ACCOUNTS) {
      Key key = Key.of("java-customer-" + number, "accounts", account);
      client.put(key, "{\"balance\": 100}".getBytes(UTF_8));
    }
  }
}

boolean transfer(Client client) {
  var random = ThreadLocalRandom.current();
  var customer = ShardingKey.of("java-customer-" + random.nextInt(CUSTOMERS));
  int from = random.nextInt(2);
  String args =
      "{\"from\": \"%s\", \"to\": \"%s\", \"amount\": %s}"
          .formatted(ACCOUNTS.get(from), ACCOUNTS.get(1 - from), random.nextInt(1, 51));
  try {
    client.call(customer, "bank.transfer", args);
    return true;
  } catch (EtalonException.FunctionFailed e) {
    if (!e.functionCode().equals("INSUFFICIENT_FUNDS")) {
      throw e;
    }
    return false;
  }
}

long total(Client client) {
  try (var results = client.mapCall(MapCall.of("bank.total", ""))) {
    return results.stream().mapToLong(result -> Long.parseLong(result.json())).sum();
  }
}

/**
 * Takes ADDRESS[,ADDRESS...] and optionally SECONDS. It logs in with the Secret in
 * ETALON_SECRET_DIR, if that is set.
 */
void main(String[] args) throws Exception {
  Client.Builder builder = Client.builder().addresses(args.length > 0 ? args[0] : "");
  String secret = System.getenv().getOrDefault("ETALON_SECRET_DIR", "");
  if (!secret.isEmpty()) {
    builder.secretDirectory(Path.of(secret));
  }
  double seconds = args.length > 1 ? Double.parseDouble(args[1]) : 1;
  try (Client client = builder.build();
      ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
    openAccounts(client);
    long before = total(client);
    long end = System.nanoTime() + (long) (seconds * 1e9);
    Callable<Integer> teller =
        () -> {
          int done = 0;
          do {
            done += transfer(client) ? 1 : 0;
          } while (System.nanoTime() < end);
          return done;
        };
    int transfers = 0;
    for (Future<Integer> done : threads.invokeAll(Collections.nCopies(TELLERS, teller))) {
      transfers += done.get();
    }
    long after = total(client);
    IO.println(transfers + " transfers, total " + after);
    if (after != before) {
      throw new IllegalStateException("the total changed from " + before + " to " + after);
    }
  }
}
