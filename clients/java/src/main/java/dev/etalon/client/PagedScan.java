package dev.etalon.client;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/** Reads the records of a {@link Scan}, with one unary call for each page. */
final class PagedScan implements Cursor.Source<Entry> {
  private static final int PAGE_RECORDS = 1000;

  private final Supplier<Settings> rest;
  private Scan next;
  private long left;
  private volatile CompletableFuture<Page> reading = new CompletableFuture<>();
  private volatile boolean closed;

  PagedScan(Settings settings, Scan scan) {
    rest = settings.countDown();
    next = scan;
    left = scan.wire.getLimit() == 0 ? Long.MAX_VALUE : scan.wire.getLimit();
  }

  @Override
  public List<Entry> fetch() {
    if (next == null || left == 0) {
      return null;
    }
    reading = new AsyncClient(rest.get()).scanPage(next.limit((int) Math.min(left, PAGE_RECORDS)));
    if (closed) {
      close();
    }
    Page page = UnaryCall.await(reading);
    left -= page.entries().size();
    next = page.nextToken().map(next::after).orElse(null);
    return page.entries();
  }

  @Override
  public void close() {
    closed = true;
    reading.cancel(true);
  }
}
