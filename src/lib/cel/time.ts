/** Timestamps and durations, to the nanosecond. */
import { parseDurationNanos } from '../duration.ts';
import { CelEvaluationError } from './errors.ts';

const second = 1_000_000_000n;

export class Timestamp {
  /** The nanoseconds since 1970-01-01T00:00:00Z. */
  readonly nanos: bigint;

  constructor(nanos: bigint) {
    this.nanos = nanos;
  }

  /** RFC 3339 in UTC. */
  toString(): string {
    const seconds = floorDivide(this.nanos, second);
    const text = new Date(Number(seconds) * 1000).toISOString().slice(0, 19);
    return `${text}${fraction(this.nanos - seconds * second)}Z`;
  }
}

export class Duration {
  readonly nanos: bigint;

  constructor(nanos: bigint) {
    this.nanos = nanos;
  }

  /** Formats as seconds, like protobuf JSON: `90s`, `0.5s`. */
  toString(): string {
    const magnitude = this.nanos < 0n ? -this.nanos : this.nanos;
    return `${this.nanos < 0n ? '-' : ''}${magnitude / second}${fraction(magnitude % second)}s`;
  }
}

export function isTimestamp(value: unknown): value is Timestamp {
  return value instanceof Timestamp;
}

export function isDuration(value: unknown): value is Duration {
  return value instanceof Duration;
}

function fraction(nanos: bigint): string {
  return nanos === 0n ? '' : `.${nanos.toString().padStart(9, '0').replace(/0+$/, '')}`;
}

export function floorDivide(a: bigint, b: bigint): bigint {
  const quotient = a / b;
  return a % b < 0n ? quotient - 1n : quotient;
}

const instantPattern = /^(\d{4}-\d{2}-\d{2})[Tt ](\d{2}:\d{2}:\d{2})(?:[.,](\d+))?([Zz]|[+-]\d{2}:\d{2})$/;

/**
 * Parses an RFC 3339 timestamp or a plain date.
 *
 * @throws CelEvaluationError
 */
export function instantFromText(text: string): Timestamp {
  const wrong = new CelEvaluationError(`invalid timestamp: ${JSON.stringify(text)}`);
  if (/^\d{4}-\d{2}-\d{2}$/.test(text)) {
    const ms = Date.parse(`${text}T00:00:00Z`);
    if (Number.isNaN(ms)) throw wrong;
    return new Timestamp(BigInt(ms) * 1_000_000n);
  }
  const match = instantPattern.exec(text);
  const ms = match ? Date.parse(`${match[1]}T${match[2]}${match[4]!.toUpperCase()}`) : Number.NaN;
  if (!match || Number.isNaN(ms)) throw wrong;
  const nanos = BigInt((match[3] ?? '').padEnd(9, '0').slice(0, 9));
  return new Timestamp(BigInt(ms) * 1_000_000n + nanos);
}

const maxDuration = 2n ** 63n - 1n;

/**
 * Parses a duration such as `1h30m`, `-1.5s` or `0`.
 *
 * @throws CelEvaluationError
 */
export function durationFromText(text: string): Duration {
  const nanos = parseDurationNanos(text);
  if (nanos === undefined || nanos > maxDuration || nanos < -maxDuration)
    throw new CelEvaluationError(`time: invalid duration ${JSON.stringify(text)}`);
  return new Duration(nanos);
}
