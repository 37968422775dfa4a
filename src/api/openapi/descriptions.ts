/**
 * Descriptions of kinds and fields for `kubectl explain`. They are Kubernetes' own documentation (Apache-2.0), taken
 * from the doc comments of @kubernetes/client-node by `tools/kinds/generate-descriptions.ts`.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';

export interface Description {
  readonly about: string | undefined;
  /** By the name of the field. */
  field(name: string): string | undefined;
}

const comment = /\/\*\*\n((?:\s*\*(?!\/).*\n)+)\s*\*\/\n\s*(?:export declare class \w+|'([^']+)'\??:)/g;

/** The doc comments of each class, as JSON. Needs the development dependencies. */
export function packDescriptions(): string {
  const models = join(dirname(createRequire(import.meta.url).resolve('@kubernetes/client-node')), 'gen/models');
  const files = readdirSync(models)
    .filter((file) => file.endsWith('.d.ts'))
    .sort();
  const texts = files.map((file) => {
    const comments = readFileSync(join(models, file), 'utf8').match(comment) ?? [];
    return [file.slice(0, -'.d.ts'.length), comments.join('\n')] as const;
  });
  return JSON.stringify(Object.fromEntries(texts.filter(([, text]) => text !== '')), undefined, 1);
}

/** Held only while documents are being made. */
let packed: Readonly<Record<string, string>> | undefined;

function readPacked(): void {
  try {
    // Read as bytes, so that a package keeps it as a file instead of inlining it into every master's memory.
    packed = JSON.parse(readFileSync(new URL('../generated/descriptions.json', import.meta.url)).toString());
  } catch (error) {
    // An upgrade may be replacing the installed files. The documents then have no descriptions.
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
  }
}

/** All documents are made in one turn, and most refer to the same definitions; after that nobody asks again. */
const read = new Map<string, Description | undefined>();

/** `name`: of a definition, such as `io.k8s.api.core.v1.PodSpec`. */
export function descriptionOf(name: string): Description | undefined {
  if (read.size === 0) {
    readPacked();
    setImmediate(() => {
      read.clear();
      packed = undefined;
    });
  }
  if (!read.has(name)) read.set(name, readDescription(name));
  return read.get(name);
}

function readDescription(name: string): Description | undefined {
  const text = declarationOf(name);
  if (text === undefined) return undefined;
  let about: string | undefined;
  const fields = new Map<string, string>();
  for (const [, lines = '', field] of text.matchAll(comment)) {
    const words = lines
      .split('\n')
      .map((line) => line.replace(/^\s*\* ?/, ''))
      .join('\n')
      .trim();
    if (field === undefined) about = words;
    else fields.set(plain(field), words);
  }
  return { about, field: (field) => fields.get(plain(field)) };
}

/** Of names that several groups have, the class says whose it is: `CoreV1Event`. */
function declarationOf(name: string): string | undefined {
  const [group = '', version = '', kind = ''] = name.split('.').slice(-3);
  return packed?.[capital(group) + capital(version) + kind] ?? packed?.[capital(version) + kind];
}

const capital = (word: string): string => word.slice(0, 1).toUpperCase() + word.slice(1);

/** Words of the language have an underscore there, and so have dashes. */
function plain(field: string): string {
  return field.replace(/^_/, '').replaceAll('-', '_');
}
