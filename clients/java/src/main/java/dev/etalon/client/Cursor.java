package dev.etalon.client;

import io.grpc.Status.Code;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.NoSuchElementException;
import java.util.Spliterator;
import java.util.Spliterators;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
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

    void close();

    /** Whether closing is the usual way to end the iteration. */
    default boolean isEndless() {
      return false;
    }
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
    Iterator<T> items = iterator();
    Spliterator<T> whole =
        new Spliterators.AbstractSpliterator<>(Long.MAX_VALUE, Spliterator.ORDERED) {
          @Override
          public boolean tryAdvance(Consumer<? super T> action) {
            boolean more = items.hasNext();
            if (more) {
              action.accept(items.next());
            }
            return more;
          }

          // A split would read ahead, and so confirm batches of a watch that are not processed yet.
          @Override
          public Spliterator<T> trySplit() {
            return null;
          }
        };
    return StreamSupport.stream(whole, false).onClose(this::close);
  }

  /**
   * Ends the call, from any thread. A watch then has no more batches. An unfinished scan or map
   * call throws instead, so that it never looks complete.
   */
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
      if (page != null && !page.hasNext() && !source.isEndless()) {
        throw Failure.error(Code.CANCELLED, "", "the cursor is closed");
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
