/**
 * Merges a Kubernetes release into the schemas that Trimast already serves. Types and fields that upstream removed are
 * kept, because stored objects and released gRPC clients still have them. This module has no side effects.
 */
import type { Generated } from './files.ts';
import type { Messages } from './read-messages.ts';
import { type Schemas, withKindsOf } from './read-schemas.ts';

export interface Upstream {
  readonly version: string;
  readonly minor: string;
  readonly schemas: Schemas;
  readonly messages: Messages;
}

/**
 * Returns the served schemas and messages with the release merged in.
 * @throws Error if the release gives a served protobuf field number another name, type or flags
 */
export function mergeRelease(served: Generated, upstream: Upstream): Generated {
  const schemas = { ...served.schemas, ...upstream.schemas };
  const added = { ...served.release.addedFields[upstream.minor] };
  for (const [name, before] of Object.entries(served.schemas)) {
    const after = upstream.schemas[name];
    if (!before.properties || !after?.properties) continue;
    // Merges the properties, but keeps `required` unchanged: the codecs derive from it which empty values are stored,
    // and the generated types are part of a Trimast release.
    const properties = sorted({ ...before.properties, ...after.properties });
    const { required: _, ...rest } = after;
    const merged = { ...(before.required ? { ...after, required: before.required } : rest), properties };
    schemas[name] = withKindsOf(merged, before);
    const fields = Object.keys(after.properties).filter((field) => !Object.hasOwn(before.properties!, field));
    if (fields.length > 0) added[name] = [...(added[name] ?? []), ...fields];
  }
  const addedFields = { ...served.release.addedFields };
  if (Object.keys(added).length > 0) addedFields[upstream.minor] = sorted(added);
  return {
    schemas: sorted(schemas),
    messages: mergeMessages(served.messages, upstream.messages),
    release: { version: upstream.version, addedFields },
  };
}

function mergeMessages(served: Messages, upstream: Messages): Messages {
  const messages = { ...served };
  for (const [name, fields] of Object.entries(upstream)) {
    for (const [number, field] of Object.entries(fields)) {
      const before = served[name]?.[number];
      if (before && String(before) !== String(field)) {
        throw new Error(
          `field ${number} of ${name} is ${JSON.stringify(field)} in this release, but is served as ` +
            `${JSON.stringify(before)}: see "When a field changes" in docs/internals/following-upstream.md`,
        );
      }
    }
    messages[name] = { ...served[name], ...fields };
  }
  return sorted(messages);
}

function sorted<T>(record: Record<string, T>): Record<string, T> {
  return Object.fromEntries(Object.entries(record).sort(([a], [b]) => (a < b ? -1 : 1)));
}
