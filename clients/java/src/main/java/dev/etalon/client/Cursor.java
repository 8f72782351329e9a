package dev.etalon.client;

import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.NoSuchElementException;
import java.util.Spliterator;
import java.util.Spliterators;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;

/**
 * The items of a scan, a map call or a watch. Iterate once, in a try-with-resources statement.
 * Iterating blocks, and throws {@link EtalonException} if the call fails.
 */
public final class Cursor<T> implements Iterable<T>, AutoCloseable {
  private final Source<T> source;
  private final AtomicBoolean iterated = new AtomicBoolean();
  private volatile boolean closed;

  /**
   * Reads the next items, or returns null at the end. Only {@code close} can come from another
   * thread.
   */
  interface Source<T> {
    List<T> fetch();

    default void close() {}
  }

  Cursor(Source<T> source) {
    this.source = source;
  }

  @Override
  public Iterator<T> iterator() {
    if (iterated.getAndSet(true)) {
      throw new IllegalStateException("a cursor can be iterated only once");
    }
    return new Items();
  }

  /** Returns the items as a stream, whose {@code close} closes this cursor. */
  public Stream<T> stream() {
    return StreamSupport.stream(
            Spliterators.spliteratorUnknownSize(iterator(), Spliterator.ORDERED), false)
        .onClose(this::close);
  }

  /** Ends the iteration without an error. Any thread may call it. */
  @Override
  public void close() {
    closed = true;
    source.close();
  }

  private final class Items implements Iterator<T> {
    private Iterator<T> page = Collections.emptyIterator();
    private RuntimeException failure;

    @Override
    public boolean hasNext() {
      while (!closed && page != null && !page.hasNext()) {
        // An iteration that has failed must never look complete.
        if (failure != null) {
          throw failure;
        }
        try {
          List<T> items = source.fetch();
          page = items == null ? null : items.iterator();
        } catch (RuntimeException e) {
          failure = e;
          source.close();
        }
      }
      return page != null && page.hasNext();
    }

    @Override
    public T next() {
      if (!hasNext()) {
        throw new NoSuchElementException();
      }
      return page.next();
    }
  }
}
