/**
 * Omits new fields whose feature gates are all off by default, and the new types that no kind or served type then uses.
 * Kubernetes drops such fields on write and may still change them, whereas a field in Trimast's gRPC contracts is
 * permanent. This module has no side effects.
 */
import type { FieldGates, Messages } from './read-messages.ts';
import type { Gate } from './read-resources.ts';
import type { Schema, Schemas } from './read-schemas.ts';

interface Definitions {
  readonly schemas: Schemas;
  readonly messages: Messages;
}

/** Gated fields whose comments lack the `+featureGate` marker. */
const unmarked: FieldGates = {
  'io.k8s.api.authentication.v1.TokenRequestSpec': { attestations: ['APIServerWebhookAuthenticationToken'] },
  'io.k8s.api.core.v1.VolumeMountStatus': { volumeStatus: ['ImageVolumeWithDigest'] },
};

export function omitDisabled(
  upstream: Definitions & { readonly fieldGates: FieldGates; readonly gates: Readonly<Record<string, Gate>> },
  served: Schemas,
): Definitions & { omitted: string[] } {
  const { schemas, messages } = structuredClone({ schemas: upstream.schemas, messages: upstream.messages });
  const omitted: string[] = [];
  for (const [name, { properties = {} }] of Object.entries(schemas)) {
    for (const field of Object.keys(properties)) {
      const gates = unmarked[name]?.[field] ?? upstream.fieldGates[name]?.[field] ?? [];
      const isOff = gates.length > 0 && gates.every((gate) => upstream.gates[gate]?.default === false);
      if (!isOff || served[name]?.properties?.[field]) continue;
      omitted.push(`${name}.${field} (${gates.join(', ')})`);
      delete properties[field];
      for (const [number, [jsonName]] of Object.entries(messages[name] ?? {})) {
        if (jsonName === field) delete messages[name]![number];
      }
    }
  }
  const used = reachable(schemas, served);
  for (const name of Object.keys(schemas)) {
    if (used.has(name)) continue;
    delete schemas[name];
    delete messages[name];
  }
  return { schemas, messages, omitted };
}

/**
 * Returns the names of all kinds and already served types, and of every definition that they reference directly or
 * indirectly.
 */
function reachable(schemas: Schemas, served: Schemas): Set<string> {
  const isRoot = (name: string) => name in served || 'x-kubernetes-group-version-kind' in schemas[name]!;
  const names = new Set(Object.keys(schemas).filter(isRoot));
  const visit = (schema: Schema | undefined): void => {
    if (!schema) return;
    if (schema.$ref) names.add(schema.$ref);
    [schema.items, schema.additionalProperties, ...Object.values(schema.properties ?? {})].forEach(visit);
  };
  // A Set's iterator also visits elements that are added during the loop.
  for (const name of names) visit(schemas[name]);
  return names;
}
