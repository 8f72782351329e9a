/**
 * The client of Etalon, a sharded, Raft-replicated key-value store. Start with {@link
 * dev.etalon.client.Client}. No method accepts or returns null.
 */
package dev.etalon.client;
