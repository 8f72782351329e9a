package dev.etalon.client;

import dev.etalon.client.internal.Wire;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;

/**
 * A connection to the routers of one collection. Build one, and share it between threads.
 *
 * <p>It balances calls over the routers and retries each until its timeout. Every write carries a
 * request ID, so a retry never applies it twice. A failed call throws {@link EtalonException}. An
 * open client does not keep the JVM alive.
 *
 * <p>The {@code with} methods return views, which are cheap and share the connections.
 */
public final class Client implements AutoCloseable {
  private final Settings settings;
  private final AsyncClient async;

  /** Configures a client. It needs addresses, a Secret, or both. */
  public static final class Builder {
    private String addresses = "";
    private Path secretDirectory;
    private long timeoutMs = 30_000;

    private Builder() {}

    /**
     * Sets {@code HOST:PORT} of the routers. A string may list several, separated by commas. The
     * default is those of the Secret.
     */
    public Builder addresses(String... addresses) {
      this.addresses = String.join(",", List.of(addresses));
      return this;
    }

    /**
     * Sets the directory of a user's Secret, whose changes the client follows. Without it, the
     * client uses plaintext.
     */
    public Builder secretDirectory(Path directory) {
      Arguments.require(
          !directory.toString().isEmpty(), "the directory of a Secret must not be empty");
      secretDirectory = directory;
      return this;
    }

    /**
     * Sets the time for a call and its retries. For a cursor, it is the time without progress. The
     * default is 30 s.
     */
    public Builder timeout(Duration timeout) {
      timeoutMs = Arguments.millis("a timeout", timeout);
      return this;
    }

    /**
     * Starts to connect, and does not wait for a router.
     *
     * @throws IllegalArgumentException if an address or a file of the Secret is invalid
     */
    public Client build() {
      return new Client(
          new Settings(
              new Routers(addresses, secretDirectory),
              timeoutMs,
              false,
              null,
              Wire.ReadOptions.getDefaultInstance()));
    }
  }

  private Client(Settings settings) {
    this.settings = settings;
    async = new AsyncClient(settings);
  }

  /** Begins to configure a client. */
  public static Builder builder() {
    return new Builder();
  }

  /**
   * Returns the same calls with futures. They have this view's timeout, request ID and read mode.
   */
  public AsyncClient async() {
    return async;
  }

  /**
   * Returns a view with this timeout. It limits a whole scan or map call, and a watch's wait for
   * its first batch.
   */
  public Client withTimeout(Duration timeout) {
    return new Client(settings.withTimeout(Arguments.millis("a timeout", timeout)));
  }

  /**
   * Returns a view for one write. It repeats the write that had this ID, or makes a new one
   * repeatable.
   */
  public Client withRequestId(RequestId id) {
    return new Client(
        new Settings(
            settings.routers(),
            settings.timeoutMs(),
            settings.limitsIterations(),
            Objects.requireNonNull(id),
            settings.read()));
  }

  /** Returns a view whose reads go to these replicas, however far they are behind. */
  public Client withReadMode(ReadMode mode) {
    return withRead(mode, 0);
  }

  /** Returns a view whose reads go to these replicas, if they are at most this far behind. */
  public Client withReadMode(ReadMode mode, Duration maxStaleness) {
    return withRead(mode, Arguments.millis("a staleness", maxStaleness));
  }

  /** Returns a record's value, if there is one. */
  public Optional<byte[]> get(Key key) {
    return UnaryCall.await(async.get(key));
  }

  /** Like {@link #get}, with the record's expiry. */
  public Optional<Entry> getEntry(Key key) {
    return UnaryCall.await(async.getEntry(key));
  }

  /**
   * Reads up to 1,000 records, independently of each other. The values are in the order of the
   * keys.
   */
  public List<Optional<byte[]>> getMany(List<Key> keys) {
    return UnaryCall.await(async.getMany(keys));
  }

  /** Creates or replaces a record. */
  public void put(Key key, byte[] value) {
    UnaryCall.await(async.put(key, value));
  }

  /** Creates or replaces a record, with an expiry. */
  public void put(Key key, byte[] value, Expiry expiry) {
    UnaryCall.await(async.put(key, value, expiry));
  }

  /** Creates a record, or throws {@link EtalonException.KeyExists}. */
  public void insert(Key key, byte[] value, Expiry expiry) {
    UnaryCall.await(async.insert(key, value, expiry));
  }

  /** Replaces a record, or throws {@link EtalonException.KeyNotFound}. */
  public void update(Key key, byte[] value, Expiry expiry) {
    UnaryCall.await(async.update(key, value, expiry));
  }

  /** Puts a record and returns its previous value. It needs the Read grant. */
  public Optional<byte[]> getAndPut(Key key, byte[] value, Expiry expiry) {
    return UnaryCall.await(async.getAndPut(key, value, expiry));
  }

  /** Deletes a record. A missing record is not an error. {@link Transaction} deletes ranges. */
  public void delete(Key key) {
    UnaryCall.await(async.delete(key));
  }

  /** Deletes a record and returns whether there was one. It needs the Read grant. */
  public boolean remove(Key key) {
    return UnaryCall.await(async.remove(key));
  }

  /** Deletes a record and returns its value. It needs the Read grant. */
  public Optional<byte[]> getAndDelete(Key key) {
    return UnaryCall.await(async.getAndDelete(key));
  }

  /**
   * Adds to a decimal counter and returns the sum. A missing record counts as 0. It needs the Read
   * grant.
   */
  public long increment(Key key, long by) {
    return UnaryCall.await(async.increment(key, by));
  }

  /** Adds to a counter, which gets the expiry if it is missing. An existing one keeps its own. */
  public long increment(Key key, long by, Expiry ifMissing) {
    return UnaryCall.await(async.increment(key, by, ifMissing));
  }

  /** Sets a record's expiry, and returns whether the record exists. */
  public boolean touch(Key key, Expiry expiry) {
    return UnaryCall.await(async.touch(key, expiry));
  }

  /**
   * Applies a transaction, or throws {@link EtalonException.ConditionFailed}. Each call is a new
   * write.
   */
  public Transaction.Result commit(Transaction transaction) {
    return UnaryCall.await(async.commit(transaction));
  }

  /**
   * Runs the stored function {@code module.function}. The argument and the result are JSON. The
   * empty string means no argument.
   */
  public String call(ShardingKey shardingKey, String function, String argsJson) {
    return UnaryCall.await(async.call(shardingKey, function, argsJson));
  }

  /** Reads one page of a sharding key's records. Only the last page can be empty. */
  public Page scanPage(Scan scan) {
    return UnaryCall.await(async.scanPage(scan));
  }

  /** Iterates over the records of a sharding key in one space, page by page. */
  public Cursor<Entry> scan(Scan scan) {
    return new Cursor<>(new PagedScan(settings, scan));
  }

  /**
   * Iterates over the records of the collection, of a bucket, or of a sharding key in all spaces.
   */
  public Cursor<Entry> scanAll(Scope scope) {
    return new Cursor<>(new ScanStream(settings, scope));
  }

  /**
   * Runs a read-only stored function on each bucket. A function's error is part of its bucket's
   * result.
   */
  public Cursor<MapResult> mapCall(MapCall map) {
    settings.rejectRequestId("use mapWrite");
    return new Cursor<>(new MapStream(settings, map, null));
  }

  /**
   * Runs a read-write stored function once on each bucket. Check every result, because each bucket
   * can fail by itself.
   */
  public List<MapResult> mapWrite(MapCall map) {
    Write write =
        new Write(
            settings.requestId(),
            Wire.ShardingKey.getDefaultInstance(),
            settings.limitsIterations() ? settings.timeoutMs() : Call.NEVER);
    List<MapResult> results = new ArrayList<>();
    try (Cursor<MapResult> cursor = new Cursor<>(new MapStream(settings, map, write))) {
      cursor.forEach(results::add);
      write.markAnswered();
      return results;
    } catch (EtalonException.OutcomeUnknown e) {
      e.results = results;
      throw e;
    } finally {
      write.finish();
    }
  }

  /**
   * Iterates over the collection's changes until the cursor is closed. The first batch has no
   * events, and an idle watch yields about every 5 s. The client resumes a broken stream for as
   * long as it takes, and meanwhile yields batches with an outage.
   */
  public Cursor<ChangeBatch> watch(Watch watch) {
    return new Cursor<>(new WatchStream(settings, watch));
  }

  /**
   * Ends all calls, also those of other views. A write that was already sent fails with {@link
   * EtalonException.OutcomeUnknown}, so wait for your writes first.
   */
  @Override
  public void close() {
    settings.routers().close();
  }

  private Client withRead(ReadMode mode, long stalenessMs) {
    var read =
        Wire.ReadOptions.newBuilder()
            .setMode(Wire.ReadMode.valueOf("READ_MODE_" + mode.name()))
            .setMaxStalenessMillis((int) Math.min(stalenessMs, Integer.MAX_VALUE));
    return new Client(
        new Settings(
            settings.routers(),
            settings.timeoutMs(),
            settings.limitsIterations(),
            settings.requestId(),
            read.build()));
  }
}
