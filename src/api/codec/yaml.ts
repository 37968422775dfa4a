/** Parses YAML request bodies. Uses only the first document, limits alias expansion and finds duplicate keys. */
import { isAlias, isMap, isScalar, isSeq, type Node, type Pair } from 'yaml';
import { readDocuments, resolveScalar } from '../../lib/yaml/index.ts';

export interface ParsedYaml {
  readonly value: unknown;
  /** Duplicate keys, worded and ordered as by Go's YAML library: `line 9: key "foo" already set in map`. */
  readonly duplicateLines: string[];
}

/** The maximum number of duplicate keys reported. */
const maxReported = 100;

/**
 * Parses the first document of the text.
 *
 * @throws Error for invalid YAML or excessive alias expansion
 */
export function parseYaml(text: string): ParsedYaml & WithPaths {
  const { value, contents } = readDocuments(text)[0] ?? { value: null, contents: null };
  const duplicateLines: string[] = [];
  collect(contents, text, duplicateLines);
  const duplicates = { get: () => [...new Set(duplicatePaths(contents, ''))] };
  return Object.defineProperty({ value, duplicateLines }, 'duplicates', duplicates) as ParsedYaml & WithPaths;
}

interface WithPaths {
  /** @deprecated The paths of duplicate keys, computed on access. Use `duplicateLines`. */
  readonly duplicates: string[];
}

function duplicatePaths(node: unknown, path: string): string[] {
  if (isSeq(node)) return node.items.flatMap((item, index) => duplicatePaths(item, `${path}[${index}]`));
  if (!isMap(node)) return [];
  const seen = new Set<string>();
  return node.items.flatMap(({ key, value }) => {
    const name = String(key);
    const own = path === '' ? name : `${path}.${name}`;
    const isRepeated = seen.has(name) && name !== '<<';
    seen.add(name);
    return [...duplicatePaths(value, own), ...(isRepeated ? [own] : [])];
  });
}

/** Formats several errors as Go's YAML library does. */
export function unmarshalErrors(lines: readonly string[]): string {
  return `yaml: unmarshal errors:\n${lines.map((line) => `  ${line}`).join('\n')}`;
}

function collect(node: unknown, text: string, lines: string[]): void {
  if (isAlias(node)) return;
  if (isSeq(node)) for (const item of node.items) collect(item, text, lines);
  if (!isMap(node)) return;
  const seen = new Set<string>();
  for (const pair of node.items) {
    collect(pair.value, text, lines);
    const key = keyOf(pair);
    if (seen.has(key) && key !== '"<<"' && lines.length < maxReported) {
      lines.push(`line ${lineOf(pair, text)}: key ${key} already set in map`);
    }
    seen.add(key);
  }
}

/** Formats a key for an error message. Strings are quoted; numbers and booleans are not. */
function keyOf({ key }: Pair): string {
  const text = String(isScalar(key) ? key.value : key);
  const value = isScalar(key) && key.type === 'PLAIN' ? resolveScalar(text) : text;
  return typeof value === 'string' ? JSON.stringify(value) : String(value);
}

/** Go's YAML library reports the line where the value starts, or the key's line if the value is empty. */
function lineOf({ key, value }: Pair, text: string): number {
  const isEmpty = value === null || (isScalar(value) && value.source === '' && value.type === 'PLAIN');
  const { range } = (isEmpty ? key : value) as Node;
  return text.slice(0, range?.[0] ?? 0).split('\n').length;
}
