/**
 * Resolves plain scalars like kubectl and the other Kubernetes programs, which read YAML 1.1 as go-yaml v2 does: `yes`
 * is true, `0400` and `0o400` are 256, but times of day and dates are strings. The same file must yield the same values
 * here.
 */

const words: Readonly<Record<string, boolean | null>> = Object.fromEntries([
  ...spellings(true, 'y', 'yes', 'true', 'on'),
  ...spellings(false, 'n', 'no', 'false', 'off'),
  ...spellings(null, 'null'),
  ['', null],
  ['~', null],
]);
const notNumbers: Readonly<Record<string, number>> = Object.fromEntries([
  ...spellings(Number.NaN, '.nan'),
  ...['.inf', '.Inf', '.INF', '+.inf', '+.Inf', '+.INF'].map((text) => [text, Number.POSITIVE_INFINITY]),
  ...['-.inf', '-.Inf', '-.INF'].map((text) => [text, Number.NEGATIVE_INFINITY]),
]);
const integer = /^[-+]?(?:0[xX][0-9a-fA-F]+|0[bB][01]+|0[oO]?[0-7]+|0|[1-9][0-9]*)$/;
const float = /^[-+]?(?:\.[0-9]+|[0-9]+(?:\.[0-9]*)?)(?:[eE][-+]?[0-9]+)?$/;
/** A number outside the range of signed and unsigned 64-bit integers is not read as an integer. */
const integerLimits = { least: -(2n ** 63n), most: 2n ** 64n - 1n };

/** Returns the accepted spellings: `no`, `No` and `NO`, but not `nO`. */
function spellings<T>(value: T, ...names: readonly string[]): [string, T][] {
  return names.flatMap((name) => {
    const letters = name.search(/[a-z]/);
    const capital = name.slice(0, letters) + name.charAt(letters).toUpperCase() + name.slice(letters + 1);
    return [name, capital, name.toUpperCase()].map((text): [string, T] => [text, value]);
  });
}

export type Scalar = string | number | boolean | null;

export function resolveScalar(text: string): Scalar {
  if (Object.hasOwn(words, text)) return words[text]!;
  if (Object.hasOwn(notNumbers, text)) return notNumbers[text]!;
  if (!/^[-+.0-9]/.test(text)) return text;
  const digits = text.replaceAll('_', '');
  // A leading dot can only start a float, and underscores are not allowed in that form.
  if (text.startsWith('.')) return readFloat(text) ?? text;
  if (integer.test(digits)) {
    const value = readInteger(digits);
    if (value >= integerLimits.least && value <= integerLimits.most) return Number(value);
  }
  return readFloat(digits) ?? text;
}

/** Returns undefined on overflow, so that a hash like `2e848593` stays a string. */
function readFloat(text: string): number | undefined {
  const value = float.test(text) ? Number(text) : Number.NaN;
  return Number.isFinite(value) ? value : undefined;
}

function readInteger(text: string): bigint {
  const [, sign, body] = /^([-+]?)(.*)$/.exec(text)!;
  const octal = /^0[oO]?([0-7]+)$/.exec(body!);
  const size = BigInt(octal ? `0o${octal[1]}` : body!);
  return sign === '-' ? -size : size;
}

/** Some YAML 1.1 parsers read such strings as base-60 numbers, so they are written with quotes. */
const sexagesimal = /^[-+]?[0-9][0-9_]*(?::[0-5]?[0-9])+(?:\.[0-9_]*)?$/;

/**
 * Whether kubectl reads the unquoted text as a string, and it does not look like a number or a special key (`<<`, `=`)
 * to other parsers, such as those that turn huge numbers into infinity.
 */
export function staysText(text: string): boolean {
  const isNumber = sexagesimal.test(text) || float.test(text);
  return text !== '<<' && text !== '=' && typeof resolveScalar(text) === 'string' && !isNumber;
}
