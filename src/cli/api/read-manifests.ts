/** Manifests from files, directories (their .yaml, .yml and .json files) or standard input (`-`). */
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { TypedObject } from '../../api/types.ts';
import { decodeText } from '../../lib/config/decode-text.ts';
import { anchoredKeys, readDocuments } from '../../lib/yaml/index.ts';
import { CliError } from '../cli-error.ts';

export type Manifest = TypedObject & {
  apiVersion: string;
  kind: string;
  metadata: { name: string; namespace?: string; annotations?: Record<string, string> | undefined };
};

const anchored = new WeakMap<object, readonly string[]>();

/** Returns the top-level keys whose YAML anchors other keys use, in a manifest that this module has read. */
export function anchoredKeysOf(manifest: Manifest): readonly string[] {
  return anchored.get(manifest) ?? [];
}

/**
 * @param onSkip if given, a file in a directory is skipped when `FILE.skip` exists next to it, as in k3s
 * @throws CliError if there are no objects, or a file is invalid
 */
export function readManifests(
  files: readonly string[],
  recursive = false,
  onSkip?: (file: string) => void,
): Manifest[] {
  const isWanted = (file: string) => {
    if (!onSkip || files.includes(file) || !existsSync(`${file}.skip`)) return true;
    onSkip(file);
    return false;
  };
  const manifests = files
    .flatMap((path) => expand(path, recursive))
    .filter(isWanted)
    .flatMap((file) => {
      const source = file === '-' ? 'standard input' : file;
      return parseManifests(readText(file, source), source);
    });
  if (manifests.length === 0)
    throw new CliError(
      `there is no object in ${files.map((file) => (file === '-' ? 'standard input' : file)).join(', ')}`,
    );
  return manifests;
}

/**
 * @throws CliError that names `source`, if the text cannot be parsed or an object lacks `apiVersion`, `kind` or a name
 */
export function parseManifests(text: string, source: string): Manifest[] {
  let values: (Manifest & { items?: Manifest[] })[];
  try {
    values = readDocuments(text).map((document) => {
      const keys = anchoredKeys(document);
      if (keys.length > 0) anchored.set(document.value as Manifest, keys);
      return document.value as Manifest;
    });
  } catch (cause) {
    throw new CliError(`${source}: ${(cause as Error).message}`, { cause, exitCode: 2 });
  }
  // Matches `List` and the API's typed lists, such as `ConfigMapList`.
  const isList = ({ kind, items }: (typeof values)[number]) => Array.isArray(items) && String(kind).endsWith('List');
  return values.flatMap((value) => (isList(value) ? value.items! : [value])).map((object) => check(object, source));
}

function check(object: Manifest, source: string): Manifest {
  for (const [field, value] of [
    ['apiVersion', object?.apiVersion],
    ['kind', object?.kind],
    ['metadata.name', object?.metadata?.name],
  ] as const) {
    if (typeof value !== 'string' || value === '')
      throw new CliError(`${source}: ${field} is missing or is not a string`, { exitCode: 2 });
  }
  return object;
}

function expand(path: string, recursive: boolean): string[] {
  if (path === '-') return [path];
  if (/^https?:\/\//.test(path))
    throw new CliError(`${path}: URLs are not supported; download the file, or pipe it to "-f -"`, { exitCode: 2 });
  const stat = statSync(path, { throwIfNoEntry: false });
  if (!stat) throw new CliError(`no such file: ${path}`, { exitCode: 2 });
  if (!stat.isDirectory()) return [path];
  const entries = readdirSync(path, { withFileTypes: true }).sort((a, b) => (a.name < b.name ? -1 : 1));
  return entries.flatMap((entry) => {
    if (entry.isDirectory()) return recursive ? expand(join(path, entry.name), true) : [];
    return /\.(ya?ml|json)$/.test(entry.name) ? [join(path, entry.name)] : [];
  });
}

function readText(file: string, source: string): string {
  try {
    return decodeText(readFileSync(file === '-' ? 0 : file));
  } catch (cause) {
    throw new CliError(`read ${source}: ${(cause as Error).message}`, { cause, exitCode: 2 });
  }
}

/**
 * Returns the manifest with `namespace` as its namespace. If that is undefined, as for a cluster-scoped kind, the
 * manifest's own namespace is removed.
 */
export function placedIn(namespace: string | undefined, manifest: Manifest): Manifest {
  const { namespace: _, ...metadata } = manifest.metadata;
  return { ...manifest, metadata: { ...metadata, ...(namespace && { namespace }) } };
}
