/**
 * Computes a JSON patch (RFC 6902) from one value to another. The patch tests each field that it changes, so it needs
 * no resourceVersion and does not conflict with concurrent changes to other fields.
 */
import { isRecord, itemKey, type JsonRecord, sameValue } from './values.ts';

export interface Operation {
  readonly op: 'test' | 'add' | 'remove' | 'replace';
  readonly path: string;
  readonly value?: unknown;
}

export function patchBetween(from: unknown, to: unknown): Operation[] {
  const operations: Operation[] = [];
  compare('', from, to, operations);
  return operations;
}

function compare(path: string, from: unknown, to: unknown, operations: Operation[]): void {
  if (sameValue(from, to)) return;
  if (isRecord(from) && isRecord(to)) {
    compareMembers(path, from, to, operations);
    return;
  }
  const key = Array.isArray(from) && Array.isArray(to) ? sharedKey(from, to) : undefined;
  if (key === undefined) {
    operations.push({ op: 'test', path, value: from }, { op: 'replace', path, value: to });
    return;
  }
  (from as JsonRecord[]).forEach((item, index) => {
    const next = (to as JsonRecord[])[index];
    if (sameValue(item, next)) return;
    // Test the key, because the item may have moved to another index.
    operations.push({ op: 'test', path: `${path}/${index}/${key}`, value: item[key] });
    compare(`${path}/${index}`, item, next, operations);
  });
}

function compareMembers(path: string, from: JsonRecord, to: JsonRecord, operations: Operation[]): void {
  for (const name of new Set([...Object.keys(from), ...Object.keys(to)])) {
    const member = `${path}/${name.replaceAll('~', '~0').replaceAll('/', '~1')}`;
    if (!Object.hasOwn(to, name)) {
      operations.push({ op: 'test', path: member, value: from[name] }, { op: 'remove', path: member });
    } else if (!Object.hasOwn(from, name)) {
      // Test that the field is still missing. The server treats a missing field as equal to null.
      operations.push({ op: 'test', path: member, value: null }, { op: 'add', path: member, value: to[name] });
    } else compare(member, from[name], to[name], operations);
  }
}

/**
 * Returns the item key if both lists have the same keys in the same order, so that they can be patched item by item.
 */
function sharedKey(from: readonly unknown[], to: readonly unknown[]): string | undefined {
  const key = itemKey([from, to]);
  const keysOf = (list: readonly unknown[]) => list.map((item) => (item as JsonRecord)[key!]);
  return key !== undefined && sameValue(keysOf(from), keysOf(to)) ? key : undefined;
}
