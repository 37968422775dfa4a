/** Sort keys for the cells of one column: quantities, durations and IP addresses sort by value. Pure. */
import type { Cell } from '../api/table.ts';
import { parseDuration } from './duration.ts';
import { parseQuantity } from './quantity.ts';

/** All keys of a column have the same type. Undefined marks a cell without a value. */
export type SortKey = number | string | undefined;

const placeholder = /^(|None|<\w+>)$/;
/** Enough for any 64-bit number. */
const digits = 20;

/** The type is inferred from the whole column, because `5m` is both a quantity and a duration. */
export function sortKeys(cells: readonly (Cell | undefined)[]): SortKey[] {
  const values = cells.map((cell) => (typeof cell === 'string' && placeholder.test(cell) ? undefined : cell));
  return (
    allAs(values, parseQuantity) ??
    allAs(values, (text) => parseDuration(text) ?? Number.NaN) ??
    values.map((value) => (value === undefined ? undefined : textKey(typeof value === 'object' ? '' : String(value))))
  );
}

/**
 * Returns the numeric sort keys, or undefined if `parse` cannot read one of the values. Ages sort from the youngest.
 */
function allAs(values: readonly (Cell | undefined)[], parse: (text: string) => number): SortKey[] | undefined {
  const keys: SortKey[] = [];
  for (const value of values) {
    const key = typeof value === 'string' ? parse(value) : typeof value === 'object' ? -value.sinceMs : value;
    if (Number.isNaN(key)) return undefined;
    keys.push(key);
  }
  return keys;
}

/** Zero-pads numbers so that they sort by value, which also covers IPv4 addresses, versions and `web-10`. */
function textKey(text: string): string {
  const [first = ''] = text.split(/[,/]/, 1);
  const groups = first.includes(':') ? ipv6Groups(first) : undefined;
  const pad = (rest: string) => rest.replace(/\d+/g, (number) => number.padStart(digits, '0'));
  // A colon sorts after the digits, so IPv6 follows IPv4.
  return groups
    ? `:${groups.map((group) => group.padStart(4, '0')).join('')}${pad(text.slice(first.length))}`
    : pad(text);
}

function ipv6Groups(text: string): string[] | undefined {
  if (!/^[\da-f:]+$/i.test(text)) return undefined;
  const [head = [], tail] = text
    .toLowerCase()
    .split('::')
    .map((part) => part.split(':').filter(Boolean));
  const zeros = tail ? Math.max(0, 8 - head.length - tail.length) : 0;
  const groups = [...head, ...Array<string>(zeros).fill('0'), ...(tail ?? [])];
  return groups.length === 8 ? groups : undefined;
}
