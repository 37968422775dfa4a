/**
 * Determines which fields Kubernetes omits when they are empty (0, "", false, [], {}): the non-pointer `omitempty`
 * fields of its Go types. An empty field must equal an absent one. Typed clients cannot distinguish the two, so they
 * would otherwise appear to change a spec that they only sent back, and trigger a rollout.
 *
 * The published schemas show `omitempty` indirectly: a field without it is required or defaults to its zero value. The
 * protobuf data shows which fields are pointers.
 */
import { findMessage } from '../codec/protobuf/messages.ts';
import type { Schema } from './schema.ts';

/** Lists that are serialized even when empty, although neither the schemas nor the protobuf data show it. */
const writtenEmpty = new Set([
  'io.k8s.api.core.v1.ProjectedVolumeSource.sources',
  'io.k8s.api.core.v1.ContainerImage.names',
  'io.k8s.api.discovery.v1.EndpointSlice.ports',
  'io.k8s.api.flowcontrol.v1.ResourcePolicyRule.namespaces',
  'io.k8s.api.rbac.v1.ClusterRole.rules',
  'io.k8s.api.rbac.v1.Role.rules',
  'io.k8s.api.resource.v1.AllocatedDeviceStatus.conditions',
  'io.k8s.api.resource.v1.DeviceClaim.requests',
  'io.k8s.api.storage.v1.CSINodeDriver.topologyKeys',
]);

/**
 * Returns the fields of a definition that are omitted when empty. The set is empty for a definition that does not come
 * from Kubernetes.
 */
export function fieldsOmittedWhenEmpty(definition: string, schema: Schema): ReadonlySet<string> {
  const omitted = new Set<string>();
  const collect = (message: string): void => {
    for (const field of findMessage(message)?.values() ?? []) {
      if (field.inline) collect(field.type);
      else if (!field.pointer && (field.repeated || field.map || scalars.has(field.type))) omitted.add(field.jsonName);
    }
  };
  collect(definition);
  for (const name of omitted) {
    const property = schema.properties?.[name];
    const zeroIsWritten = property?.default !== undefined && !property.default;
    if (zeroIsWritten || schema.required?.includes(name) || writtenEmpty.has(`${definition}.${name}`)) {
      omitted.delete(name);
    }
  }
  return omitted;
}

const scalars = new Set(['string', 'bytes', 'int', 'double', 'bool']);

export function isEmpty(value: unknown): boolean {
  if (value === '' || value === 0 || value === false) return true;
  if (Array.isArray(value)) return value.length === 0;
  return typeof value === 'object' && value !== null && Object.keys(value).length === 0;
}
