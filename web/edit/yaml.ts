/**
 * Converts objects to and from editable YAML. This module is loaded on demand, because the parser is larger than the
 * dashboard's initial bundle.
 */
import { readDocuments, writeYaml, type YamlDocument } from '../../src/lib/yaml/index.ts';
import type { Cause } from '../api/call.ts';
import { parseFieldPath } from './field-path.ts';

export { readDocuments, writeYaml };

export interface Problem {
  /** The line number, counted from 1. */
  readonly line: number;
  readonly text: string;
}

/** Converts a parser error. The line number is taken from its message, and defaults to 1. */
export function problemOfText(error: Error): Problem {
  const line = Number(/\bline (\d+)/.exec(error.message)?.[1] ?? 1);
  return { line, text: error.message.split('\n')[0]!.replace(/:$/, '') };
}

interface Node {
  readonly range?: readonly [number, number, number] | null;
  readonly get?: (key: unknown, keepScalar: true) => unknown;
  readonly items?: readonly { readonly key?: Node & { readonly value?: unknown } }[];
}

/** Locates a field that the server rejected, or its nearest existing parent. */
export function problemOfField(text: string, { contents }: YamlDocument, { field = '', message = '' }: Cause): Problem {
  let node = contents as Node;
  let offset = node.range?.[0] ?? 0;
  for (const name of parseFieldPath(field)) {
    const key = node.items?.find((item) => item.key?.value === name)?.key;
    const next = node.get?.(/^\d+$/.test(name) && !key ? Number(name) : name, true) as Node | undefined;
    offset = (key ?? next)?.range?.[0] ?? offset;
    if (!next) break;
    node = next;
  }
  return { line: text.slice(0, offset).split('\n').length, text: `${field}: ${message}` };
}
