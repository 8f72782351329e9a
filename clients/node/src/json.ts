/** JSON whose 64-bit integers stay exact. */
import { int64 } from './arguments';

// ESLint checks types with TypeScript 6, which does not declare rawJSON.
declare const JSON: typeof globalThis.JSON & { rawJSON(text: string): object };

/** Undefined becomes an empty string. It rejects the values that JSON.stringify would change silently. */
export function stringifyJson(args: unknown): string {
  const text = JSON.stringify(args, (_key, value: unknown) => {
    if (typeof value === 'bigint') return JSON.rawJSON(String(int64('an integer in a function\'s argument', value)));
    if (typeof value === 'number' && !Number.isFinite(value)) throw new RangeError(`JSON has no number ${String(value)}`);
    if (typeof value === 'number' && Math.abs(value) > Number.MAX_SAFE_INTEGER && Math.abs(value) <= 2 ** 64) {
      throw new RangeError('a number beyond 2^53 in a function\'s argument may already be rounded. Pass a bigint');
    }
    if (value instanceof Map || value instanceof Set || typeof value === 'function' || typeof value === 'symbol') {
      throw new TypeError('a function\'s argument cannot hold a Map, a Set, a function or a symbol');
    }
    return value;
  }) as string | undefined;
  return text ?? '';
}

/** An integer that is not safe becomes a bigint. */
export function parseJson(text: string): unknown {
  // A reviver makes parsing several times slower, and shorter integers are safe.
  if (!/\d{16}/.test(text)) return text ? JSON.parse(text) : null;
  return JSON.parse(text, (_key, value: unknown, { source = '' }: { source?: string } = {}) => (
    /^-?\d+$/.test(source) && !Number.isSafeInteger(value) ? BigInt(source) : value
  ));
}
