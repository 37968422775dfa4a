/** Parses durations in Go's syntax: `1h30m`, `-1.5s`, `0`. Pure. */

const second = 1_000_000_000n;
const unitNanos: Readonly<Record<string, bigint>> = {
  ns: 1n,
  us: 1000n,
  µs: 1000n,
  μs: 1000n,
  ms: 1_000_000n,
  s: second,
  m: 60n * second,
  h: 3600n * second,
  d: 86_400n * second,
};
const partPattern = /(\d*)(?:\.(\d*))?(ns|us|µs|μs|ms|s|m|h|d)/y;
const maxFractionDigits = 18;

export interface DurationSyntax {
  /** Also accept `d` for 24 hours. Some of Trimast's own flags and settings allow this unit; Go's syntax does not. */
  readonly days?: boolean;
}

/** Returns undefined for invalid syntax. The caller checks the range. */
export function parseDurationNanos(text: string, { days = false }: DurationSyntax = {}): bigint | undefined {
  const body = text.replace(/^[+-]/, '');
  if (body === '0') return 0n;
  if (body === '') return undefined;
  let nanos = 0n;
  partPattern.lastIndex = 0;
  while (partPattern.lastIndex < body.length) {
    const [, whole = '', fraction = '', name] = partPattern.exec(body) ?? [];
    if (name === undefined || whole + fraction === '' || (name === 'd' && !days)) return undefined;
    // Rejects a number beyond the range of a double. This also bounds the cost of the conversion below.
    if (!Number.isFinite(Number(whole))) return undefined;
    const unit = unitNanos[name]!;
    const digits = fraction.slice(0, maxFractionDigits);
    nanos += BigInt(whole) * unit + (BigInt(digits) * unit) / 10n ** BigInt(digits.length);
  }
  return text.startsWith('-') ? -nanos : nanos;
}

/** Like {@link parseDurationNanos}, in milliseconds. */
export function parseDurationMs(text: string, syntax?: DurationSyntax): number | undefined {
  const nanos = parseDurationNanos(text, syntax);
  return nanos === undefined ? undefined : Number(nanos / 1_000_000n) + Number(nanos % 1_000_000n) / 1e6;
}
