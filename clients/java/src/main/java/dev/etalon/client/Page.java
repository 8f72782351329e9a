package dev.etalon.client;

import java.util.List;
import java.util.Optional;

/**
 * One page of a scan. {@code nextToken} is URL-safe text for {@link Scan#after}, and empty after
 * the last page.
 */
public record Page(List<Entry> entries, Optional<String> nextToken) {}
