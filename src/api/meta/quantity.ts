/**
 * Resource quantities (`500m`, `1.5Gi`, `1e3`), held exactly as an integer number of nano-units.
 *
 * The canonical form matches Kubernetes: it keeps the input's notation and uses the largest suffix that needs no
 * fraction. Precision beyond nano rounds away from zero. Binary notation falls back to decimal below 1024 and for
 * fractions. Like Kubernetes, it prints nearly canonical input (`+1`, `07Mi`) unchanged, because clients compare the
 * strings.
 */

export type QuantityFormat = 'decimalSI' | 'binarySI' | 'decimalExponent';

export interface Quantity {
  readonly nanos: bigint;
  readonly format: QuantityFormat;
  /** The original text, if it is printed unchanged. */
  readonly text?: string | undefined;
}

export class QuantityError extends Error {
  override readonly name = 'QuantityError';
}

const pattern = /^([+-]?)(0*)([0-9]*)(?:\.([0-9]*))?([eEinumkKMGTP]*[-+]?[0-9]*)$/;
const exponentPattern = /^[eE]([-+]?[0-9]+)$/;
const formatWrong = "quantities must match the regular expression '^([+-]?[0-9.]+)([eEinumkKMGTP]*[-+]?[0-9]*)$'";
const binarySuffixes = ['', 'Ki', 'Mi', 'Gi', 'Ti', 'Pi', 'Ei'];
const decimalSuffixes = ['n', 'u', 'm', '', 'k', 'M', 'G', 'T', 'P', 'E'];
const nano = 1_000_000_000n;
/** As in Kubernetes, larger values in binary notation are clamped to this. */
const maxBinaryUnits = 2n ** 63n - 1n;
/** Bounds the work that a client's exponent can cause. */
const maxExponent = 100;
const maxTextLength = 256;

/** Caches parsed quantities, because most objects use the same few values. */
const known = new Map<string, Quantity>();
const maxKnown = 1_024;
const maxKnownLength = 16;

/** @throws QuantityError if the text is malformed or too long, or its exponent is out of range */
export function parseQuantity(text: string): Quantity {
  const before = known.get(text);
  if (before) return before;
  const quantity = parse(text);
  if (known.size < maxKnown && text.length <= maxKnownLength) known.set(text, quantity);
  return quantity;
}

function parse(text: string): Quantity {
  const match = text.length > 0 && text.length <= maxTextLength && pattern.exec(text);
  if (!match) throw new QuantityError(formatWrong);
  const [, sign, zeros, whole = '', fraction = '', suffix = ''] = match;
  const { format, factor, exponent } = parseSuffix(suffix);
  // A quantity without digits is zero, except with the suffixes Pi and Ei, where it is an error.
  if (`${zeros}${whole}${fraction}` === '' && binarySuffixes.indexOf(suffix) >= 5) {
    throw new QuantityError('unable to parse numeric part of quantity');
  }
  // value = digits × factor × 10^(exponent - fraction.length)
  const numerator = BigInt(`0${whole}${fraction}`) * factor;
  const power = exponent - fraction.length + 9;
  let nanos: bigint;
  if (power >= 0) nanos = numerator * 10n ** BigInt(power);
  else {
    const divisor = 10n ** BigInt(-power);
    nanos = (numerator + divisor - 1n) / divisor;
  }
  if (format === 'binarySI' && nanos > maxBinaryUnits * nano) nanos = maxBinaryUnits * nano;
  const shown = isShownAsWritten(whole || '0', fraction, format, format === 'binarySI' ? suffix : exponent);
  return { nanos: sign === '-' ? -nanos : nanos, format, ...(shown && { text }) };
}

/** The digit limits of the int64 fast path in Kubernetes. */
const maxFastDigits = 18;
const maxFastBinaryDigits = 14;

/** Kubernetes keeps the original text if it fits the int64 fast path and its digits look canonical. */
function isShownAsWritten(whole: string, fraction: string, format: QuantityFormat, scale: number | string): boolean {
  const digits = whole + fraction;
  if (typeof scale === 'string') {
    const kibi = binarySuffixes.indexOf(scale);
    return fraction === '' && whole.length + 3 * kibi <= maxFastBinaryDigits && Number(whole) % 8 !== 0;
  }
  const lastPlace = scale - fraction.length;
  return (
    format !== 'binarySI' &&
    digits.length <= maxFastDigits &&
    lastPlace >= -9 &&
    lastPlace % 3 === 0 &&
    !digits.endsWith('000') &&
    !digits.startsWith('0')
  );
}

function parseSuffix(suffix: string): { format: QuantityFormat; factor: bigint; exponent: number } {
  const decimal = decimalSuffixes.indexOf(suffix);
  if (decimal >= 0) return { format: 'decimalSI', factor: 1n, exponent: (decimal - 3) * 3 };
  const binary = binarySuffixes.indexOf(suffix);
  if (binary > 0) return { format: 'binarySI', factor: 1024n ** BigInt(binary), exponent: 0 };
  const exponent = Number(exponentPattern.exec(suffix)?.[1] ?? Number.NaN);
  if (!(Math.abs(exponent) <= maxExponent)) throw new QuantityError("unable to parse quantity's suffix");
  return { format: 'decimalExponent', factor: 1n, exponent };
}

/** Returns the canonical text, or the original text if Kubernetes would keep it. */
export function formatQuantity(quantity: Quantity): string {
  const { nanos, text } = quantity;
  if (text !== undefined) return text;
  if (nanos === 0n) return '0';
  const sign = nanos < 0n ? '-' : '';
  const magnitude = nanos < 0n ? -nanos : nanos;
  if (quantity.format === 'binarySI' && magnitude >= 1024n * nano && magnitude % nano === 0n) {
    let units = magnitude / nano;
    let index = 0;
    while (index < binarySuffixes.length - 1 && units % 1024n === 0n) {
      units /= 1024n;
      index++;
    }
    return `${sign}${units}${binarySuffixes[index]}`;
  }
  let units = magnitude;
  let thousands = 0;
  while (units % 1000n === 0n && (quantity.format === 'decimalExponent' || thousands < decimalSuffixes.length - 1)) {
    units /= 1000n;
    thousands++;
  }
  if (quantity.format === 'decimalExponent') {
    const exponent = (thousands - 3) * 3;
    return exponent === 0 ? `${sign}${units}` : `${sign}${units}e${exponent}`;
  }
  return `${sign}${units}${decimalSuffixes[thousands]}`;
}

/** Returns the canonical form of a quantity, such as `1` for `1000m`. @throws QuantityError */
export function canonicalQuantity(text: string): string {
  return formatQuantity(parseQuantity(text));
}

/** Negative, zero or positive as `a` is less than, equal to or greater than `b`. */
export function compareQuantities(a: Quantity, b: Quantity): number {
  return a.nanos < b.nanos ? -1 : a.nanos > b.nanos ? 1 : 0;
}

/** The sum uses the notation of the first non-zero operand. */
export function addQuantities(a: Quantity, b: Quantity): Quantity {
  return { nanos: a.nanos + b.nanos, format: a.nanos === 0n ? b.format : a.format };
}

export function subtractQuantities(a: Quantity, b: Quantity): Quantity {
  return { nanos: a.nanos - b.nanos, format: a.nanos === 0n ? b.format : a.format };
}

/** Returns the quantity in thousandths, such as milli-CPU, rounded up. Exact up to 2^53. */
export function milliValue(quantity: Quantity): number {
  return Number(divideUp(quantity.nanos, 1_000_000n));
}

/** Returns the quantity in whole units, such as bytes, rounded up. Exact up to 2^53. */
export function unitValue(quantity: Quantity): number {
  return Number(divideUp(quantity.nanos, nano));
}

function divideUp(value: bigint, divisor: bigint): bigint {
  // BigInt division truncates towards zero, which is up for negative numbers.
  return value > 0n ? (value + divisor - 1n) / divisor : value / divisor;
}
