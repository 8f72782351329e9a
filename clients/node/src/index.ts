/** The client of Etalon, a sharded, Raft-replicated key-value store. Start with {@link Client}. */
export { Client } from './client';
export * from './errors';
export { RequestId } from './request-id';
export type { Transaction } from './transaction';
export * from './types';
