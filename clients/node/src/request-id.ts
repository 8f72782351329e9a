import { randomFillSync } from 'node:crypto';
import { openSync, readSync } from 'node:fs';

const MAX_TTL_MS = 600_000;
const random = new BigUint64Array(1);
let sequence = 0n;
let device: number | undefined;

/** Asks the kernel each time. Any state in this process would repeat in two that are restored from one snapshot. */
function randomClient(): bigint {
  try {
    readSync((device ??= openSync('/dev/urandom', 'r')), random, 0, random.byteLength, null);
  } catch {
    randomFillSync(random);
  }
  return (random[0] ?? 0n) | 1n;
}

/** Identifies a write. Until 5 s before the ID expires, a repeat with it returns the first result. */
export class RequestId {
  private constructor(
    readonly client: bigint,
    readonly sequence: bigint,
    readonly ttlMs: number,
    /** In milliseconds since 1970. If it is 0, the first use sets the expiry, and only this process knows it. */
    readonly expiresAtMs: bigint,
  ) {}

  /** Returns a new ID that expires `ttlMs` from now, or after 600 s at most. Store its text before the write. */
  static create(ttlMs = 300_000): RequestId {
    if (!Number.isSafeInteger(ttlMs) || ttlMs <= 5000) {
      throw new RangeError('the TTL of a request ID must be a whole number of milliseconds above 5000');
    }
    return new RequestId(randomClient(), ++sequence, 0, 0n).startingNow(ttlMs);
  }

  /** Reads the result of `toString`, also that of the clients in other languages. */
  static parse(text: string): RequestId {
    const [, client = '0', sequence = '', ttl = '', expiry = ''] =
      /^([0-9a-f]{16})-(0|[1-9]\d{0,19})-(0|[1-9]\d{0,9})-(0|[1-9]\d{0,19})$/.exec(text.trim()) ?? [];
    const id = new RequestId(BigInt(`0x${client}`), BigInt(sequence), Number(ttl), BigInt(expiry));
    if (id.client === 0n || id.sequence >= 2n ** 64n || id.ttlMs >= 2 ** 32 || id.expiresAtMs >= 2n ** 64n) {
      throw new TypeError(`a request ID must be CLIENT-SEQUENCE-TTL-EXPIRY, not ${JSON.stringify(text.slice(0, 100))}`);
    }
    return id;
  }

  toString(): string {
    return [this.client.toString(16).padStart(16, '0'), this.sequence, this.ttlMs, this.expiresAtMs].join('-');
  }

  toJSON(): string {
    return this.toString();
  }

  /** @internal */
  startingNow(ttlMs: number): RequestId {
    const ttl = Math.min(Math.ceil(ttlMs), MAX_TTL_MS);
    return new RequestId(this.client, this.sequence, ttl, BigInt(Date.now() + ttl));
  }

  /** @internal */
  expiringAt(millis: bigint): RequestId {
    return new RequestId(this.client, this.sequence, this.ttlMs, millis);
  }
}
