/** Keeps a write from being applied twice, and from being reported as not applied when it may have been. */
import { OutcomeUnknownError } from './errors';
import type { Failure } from './failure';
import { RequestId } from './request-id';

const TTL_SLACK_MS = 10_000;
// The shard could have forgotten the first result when a later attempt arrives.
const TTL_MARGIN_MS = 5000;
const MAX_TTL_MS = 600_000;
const MAX_CLOCK_CORRECTIONS = 3;
const MAX_REMEMBERED_IDS = 32_768;

/** What all calls of this process with one request ID know. */
interface History {
  id: RequestId;
  /** The expiry by the monotonic clock. */
  end: number;
  calls: number;
  /** Whether an attempt may have been applied. */
  applied: boolean;
  /** Whether the last call has returned the write's result. */
  answered: boolean;
}

// The histories of the IDs that came without an expiry, oldest first. Settled ones cannot displace those in doubt.
const inDoubt = new Map<string, History>();
const settled = new Map<string, History>();

function newHistory(id: RequestId, leftMs: number, applied = false): History {
  return { id, end: performance.now() + leftMs, calls: 0, applied, answered: false };
}

/** Whether an ID without an expiry now stands for a new write. */
function isSpent({ calls, answered, applied, end }: History): boolean {
  return calls === 0 && (answered ? performance.now() >= end : !applied && performance.now() >= end - TTL_MARGIN_MS);
}

export class Write {
  private readonly history: History;
  private readonly key: string | undefined;
  private readonly generated: boolean;
  private corrections = 0;
  private renewed = false;
  private answered = false;

  /** An ID in another `scope` is another write, as it is for the shard. */
  constructor(given: RequestId | undefined, scope: () => string, timeoutMs: number) {
    if (given !== undefined && !(given instanceof RequestId)) throw new TypeError('requestId must be a RequestId. RequestId.parse reads its text');
    const ttlMs = Math.ceil(Math.min(timeoutMs + TTL_SLACK_MS, MAX_TTL_MS));
    this.generated = given === undefined;
    if (given === undefined) {
      this.history = newHistory(RequestId.create(ttlMs), ttlMs);
    } else if (given.expiresAtMs !== 0n) {
      // Another process may have used it.
      this.history = newHistory(given, Math.min(Number(given.expiresAtMs) - Date.now(), MAX_TTL_MS), true);
    } else {
      this.key = [given.client, given.sequence, scope()].join();
      const known = inDoubt.get(this.key) ?? settled.get(this.key);
      const id = given.startingNow(Math.max(given.ttlMs, ttlMs));
      this.history = known && !isSpent(known) ? known : newHistory(id, id.ttlMs);
      this.remember(inDoubt);
    }
    // Another call may apply the write without this one's knowledge.
    if (++this.history.calls > 1) this.history.applied = true;
  }

  /** The monotonic time after which nothing may be sent. */
  get lastAttempt(): number {
    return this.history.end - TTL_MARGIN_MS;
  }

  /** Whether no other call can rely on the expiry. */
  get ownsExpiry(): boolean {
    return this.generated;
  }

  get mayBeApplied(): boolean {
    return this.history.applied;
  }

  get wireId(): { client: bigint; sequence: bigint; ttlMillis: number; expiresAtMillis: bigint } {
    const { id, end } = this.history;
    const ttlMillis = Math.min(Math.max(id.ttlMs, Math.floor(end - performance.now())), MAX_TTL_MS);
    return { client: id.client, sequence: id.sequence, ttlMillis, expiresAtMillis: id.expiresAtMs };
  }

  markLost(): void {
    this.history.applied = true;
  }

  markAnswered(): void {
    this.answered = this.history.applied = true;
  }

  /** Raises the expiry if the failure shows that this machine's clock is behind. Returns whether it did. */
  correctClock({ error }: Failure): boolean {
    const { history } = this;
    const shardTime = error.metadata.time_millis;
    if (error.reason !== 'REQUEST_EXPIRED' || !shardTime || !this.generated || history.applied) return false;
    const expiry = BigInt(shardTime) + BigInt(Math.floor(history.end - performance.now()));
    if (expiry <= history.id.expiresAtMs || ++this.corrections > MAX_CLOCK_CORRECTIONS) return false;
    history.id = history.id.expiringAt(expiry);
    return true;
  }

  /** Gives the remaining buckets of a map call a new expiry. The call cannot be repeated afterwards. */
  renew(): void {
    this.history.id = this.history.id.startingNow(this.history.id.ttlMs);
    this.history.end = performance.now() + this.history.id.ttlMs;
    this.renewed = true;
  }

  /** Returns the failure's error, or an OutcomeUnknownError if that would hide that the write may have been applied. */
  errorFor(failure: Failure): Error {
    const { error } = failure;
    if (this.answered || (!this.history.applied && (this.generated || failure.rejectsRequest))) return error;
    const id = this.renewed ? this.history.id.expiringAt(1n) : this.history.id;
    const unknown = new OutcomeUnknownError(error.code, `the write may have been applied: ${error.message}`, id);
    unknown.cause = error;
    return unknown;
  }

  finish(): void {
    const { history } = this;
    history.answered = this.answered;
    if (--history.calls === 0 && (history.answered || !history.applied)) this.remember(settled);
  }

  private remember(table: Map<string, History>): void {
    if (this.key === undefined) return;
    inDoubt.delete(this.key);
    settled.delete(this.key);
    table.set(this.key, this.history);
    if (table.size > MAX_REMEMBERED_IDS) table.delete(table.keys().next().value ?? '');
  }
}
