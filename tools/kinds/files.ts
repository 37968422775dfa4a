/**
 * Reads and writes `schemas.json`, `protobuf.json` and `release.json`: the part of the committed output of
 * `generate.ts` that is also the input of its next run.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Messages } from './read-messages.ts';
import type { Schemas } from './read-schemas.ts';

export const projectRoot = join(import.meta.dirname, '../..');
export const generatedFolder = join(projectRoot, 'src/api/generated');

/** The content of `release.json`. */
export interface ReleaseRecord {
  /** The release that the files were generated from. */
  readonly version: string;
  /** The fields that each minor release added to existing types, by release and definition. */
  readonly addedFields: Record<string, Record<string, string[]>>;
}

export interface Generated {
  readonly schemas: Schemas;
  readonly messages: Messages;
  readonly release: ReleaseRecord;
}

export function readGenerated(): Generated {
  const read = (file: string) => JSON.parse(readFileSync(join(generatedFolder, file), 'utf8'));
  return { schemas: read('schemas.json'), messages: read('protobuf.json'), release: read('release.json') };
}

export function writeGenerated({ schemas, messages, release }: Generated): void {
  const write = (file: string, text: string) => writeFileSync(join(generatedFolder, file), `${text}\n`);
  const lines = Object.entries(messages).map(([name, fields]) => ` ${JSON.stringify(name)}: ${JSON.stringify(fields)}`);
  write('schemas.json', JSON.stringify(schemas, null, 1));
  write('protobuf.json', `{\n${lines.join(',\n')}\n}`);
  write('release.json', JSON.stringify(release, null, 1));
}
