/** JSON whose 64-bit integers stay exact. Node.js 20 gives a reviver only the rounded number, so they travel as marked strings. */
import { randomUUID } from 'node:crypto';
import { int64 } from './arguments';

const MARK = randomUUID();
const MARKED = new RegExp(`"${MARK}(-?\\d+)"`, 'g');
const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;

/** Undefined becomes an empty string. It rejects the values that JSON.stringify would change silently. */
export function stringifyJson(args: unknown): string {
  const text = JSON.stringify(args, (_key, value: unknown) => {
    if (typeof value === 'bigint') return MARK + String(int64('an integer in a function\'s argument', value));
    if (typeof value === 'number' && !Number.isFinite(value)) throw new RangeError(`JSON has no number ${String(value)}`);
    if (typeof value === 'number' && Math.abs(value) > Number.MAX_SAFE_INTEGER && Math.abs(value) <= 2 ** 64) {
      throw new RangeError('a number beyond 2^53 in a function\'s argument may already be rounded. Pass a bigint');
    }
    if (value instanceof Map || value instanceof Set || typeof value === 'function' || typeof value === 'symbol') {
      throw new TypeError('a function\'s argument cannot hold a Map, a Set, a function or a symbol');
    }
    return value;
  }) as string | undefined;
  return text?.replace(MARKED, '$1') ?? '';
}

/** An integer that is not safe becomes a bigint. */
export function parseJson(text: string): unknown {
  if (!/\d{16}/.test(text)) return text ? JSON.parse(text) : null;
  const marked = text.replace(STRING_OR_NUMBER, (token) => (/^-?\d+$/.test(token) && !Number.isSafeInteger(Number(token)) ? `"${MARK}${token}"` : token));
  return JSON.parse(marked, (_key, value: unknown) => (typeof value === 'string' && value.startsWith(MARK) ? BigInt(value.slice(MARK.length)) : value));
}
