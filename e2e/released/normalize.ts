/** Turns a step's output into transcript lines, with placeholders for what differs between two runs of one version. */

/** The names of table columns and JSON fields whose values vary, or patterns whose matches do. */
export type Varying = readonly (string | RegExp)[];
/** Pairs of a text that belongs to one run, such as a temporary directory, and its placeholder. */
export type Literals = readonly (readonly [text: string, placeholder: string])[];

const alwaysVarying: Varying = ['AGE', 'uid', 'resourceVersion'];
const patterns: readonly (readonly [RegExp, string])[] = [
  [/[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}/g, '<uid>'],
  [/\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z/g, '<time>'],
  [/\b[0-9a-f]{64}\b/g, '<sha256>'],
  // The time column of a progress line.
  [/^ +\d+\.\d\d s {2}/g, '  <seconds> s  '],
];
/** The released formats of the varying columns that do not hold a whole number. */
const columnFormats: Readonly<Record<string, RegExp>> = {
  AGE: /^(\d+[smhdy]){1,2}$/,
  SIZE: /^\d+\.\d MiB$/,
  'UNTIL (UTC)': /^\d{4}-\d\d-\d\d \d\d:\d\d$/,
  VERSION: /^v\d+\.\d+\.\d+\S*$/,
};
const wholeNumber = /^\d+$/;
/** A command prints such a line only if a step is slow. */
const interimProgress = /^ +\d+\.\d\d s {2}\.{3} /;

export function textLines(text: string, varying: Varying, literals: Literals): string[] {
  const all = text === '' ? [] : text.replace(/\n$/, '').split('\n');
  const lines = all.filter((line) => !interimProgress.test(line));
  // A column is as wide as its longest value, so the padding varies with the values.
  return maskColumns(lines, [...alwaysVarying, ...varying]).map((line) =>
    mask(line, varying, literals).replace(/(?<=\S) {2,}/g, '  '),
  );
}

/** Returns one line for each value, sorted by field name, so that an added field only adds lines. */
export function jsonLines(value: unknown, varying: Varying, literals: Literals): string[] {
  const fields = [...alwaysVarying, ...varying];
  const visit = (one: unknown, path: string, field: string): string[] => {
    if (fields.includes(field) && one !== '' && one !== null)
      return [`${path} = <${Array.isArray(one) ? 'array' : typeof one}>`];
    if (Array.isArray(one))
      return [`${path}.length = ${one.length}`, ...one.flatMap((item, i) => visit(item, `${path}[${i}]`, ''))];
    if (typeof one !== 'object' || one === null) return [`${path || '.'} = ${JSON.stringify(one)}`];
    const entries = Object.entries(one)
      .filter(([, item]) => item !== undefined)
      .sort(([a], [b]) => (a < b ? -1 : 1));
    if (entries.length === 0) return [`${path || '.'} = {}`];
    return entries.flatMap(([name, item]) => visit(item, `${path}.${name}`, name));
  };
  return visit(value, '', '').map((line) => mask(line, varying, literals));
}

function mask(line: string, varying: Varying, literals: Literals): string {
  let masked = line;
  for (const [text, placeholder] of literals) masked = masked.replaceAll(text, placeholder);
  for (const [pattern, placeholder] of patterns) masked = masked.replace(pattern, placeholder);
  for (const pattern of varying)
    if (typeof pattern !== 'string') masked = masked.replace(new RegExp(pattern, 'g'), '<varies>');
  return masked;
}

/**
 * Masks the cells that begin where a varying column's heading begins, if they have the column's released format. A
 * table ends at an empty line.
 */
function maskColumns(lines: readonly string[], varying: Varying): string[] {
  const cell = /\S+( \S+)*/g;
  const formatAt = new Map<number, RegExp>();
  return lines.map((line) => {
    if (line === '') formatAt.clear();
    if (!/^[A-Z][A-Z0-9 ()/-]* {2}[A-Z][A-Z0-9 ()/-]*$/.test(line))
      return line.replace(cell, (text, _, start) => (formatAt.get(start)?.test(text) ? '<varies>' : text));
    formatAt.clear();
    for (const { 0: heading, index } of line.matchAll(cell))
      if (varying.includes(heading)) formatAt.set(index, columnFormats[heading] ?? wholeNumber);
    return line;
  });
}
