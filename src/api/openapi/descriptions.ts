/**
 * Descriptions of kinds and fields for `kubectl explain`. They are Kubernetes' own documentation (Apache-2.0), which
 * `tools/kinds/generate.ts` takes from the OpenAPI documents of the release.
 */
import { readFileSync } from 'node:fs';

export interface Description {
  readonly about: string | undefined;
  /** Returns the description of the named field. */
  field(name: string): string | undefined;
}

/** An entry of `descriptions.json`, which is keyed by definition name. */
export interface PackedDescription {
  readonly about?: string | undefined;
  readonly fields: Readonly<Record<string, string>>;
}

/** The text of `descriptions.json`. */
export function packDescriptions(): string {
  // The file is read as bytes, so that packaging does not inline it into the code, where it would stay in every
  // master's memory.
  return readFileSync(new URL('../generated/descriptions.json', import.meta.url)).toString();
}

/**
 * The parsed descriptions. They are cached only until the current event loop turn ends, which is long enough to build
 * the documents.
 */
let packed: Readonly<Record<string, PackedDescription>> | undefined;

function readPacked(): Readonly<Record<string, PackedDescription>> {
  try {
    return JSON.parse(packDescriptions());
  } catch (error) {
    // An upgrade may be replacing the installed files. The documents then have no descriptions.
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    return {};
  }
}

/** Returns the description of a definition such as `io.k8s.api.core.v1.PodSpec`, or undefined if none is available. */
export function descriptionOf(name: string): Description | undefined {
  if (!packed) {
    packed = readPacked();
    setImmediate(() => {
      packed = undefined;
    });
  }
  const found = packed[name];
  return found && { about: found.about, field: (field) => found.fields[field] };
}
