/** Writes the descriptions for `kubectl explain`, from the OpenAPI v3 documents of a release. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { PackedDescription } from '../../src/api/openapi/descriptions.ts';
import { generatedFolder } from './files.ts';
import { publishedSchemas, type Schemas } from './read-schemas.ts';
import type { Release } from './release.ts';

/** Only the definitions and fields of `served` are described. */
export function writeDescriptions(release: Release, served: Schemas): void {
  const packed = new Map<string, PackedDescription>();
  for (const [name, { description, properties = {} }] of publishedSchemas(release)) {
    if (!served[name]) continue;
    const fields = Object.entries(properties)
      .filter(([field]) => served[name]?.properties?.[field])
      .map(([field, property]) => [field, property.description]);
    packed.set(name, { about: description as string | undefined, fields: Object.fromEntries(fields) });
  }
  const sorted = Object.fromEntries([...packed].sort(([a], [b]) => (a < b ? -1 : 1)));
  writeFileSync(join(generatedFolder, 'descriptions.json'), `${JSON.stringify(sorted, null, 1)}\n`);
}
