/**
 * The deprecated AppArmor annotations. They cause warnings, and on a pod, unlike on a template, they are also converted
 * to fields.
 */
import { isDeepStrictEqual } from 'node:util';
import type { AppArmorProfile, Container, Pod, PodSpec } from '../../generated/types/core-v1.ts';

const prefix = 'container.apparmor.security.beta.kubernetes.io/';
const message = 'deprecated since v1.30; use the "appArmorProfile" field instead';

type Annotations = Readonly<Record<string, string>>;

/**
 * The deprecation warnings of each converted pod. They are recorded during conversion, because the resulting fields
 * cannot be told apart from fields that the user set.
 */
const taken = new WeakMap<object, string[]>();

/**
 * Copies each valid AppArmor annotation into its container's `appArmorProfile`, unless that field is set or the pod has
 * the same profile, and records the deprecation warnings. Windows pods are skipped.
 */
export function takeAppArmorAnnotations(pod: Pod): void {
  const { metadata, spec } = pod;
  const annotations = metadata?.annotations;
  if (!spec || !annotations || spec.os?.name === 'windows') return;
  const warnings: string[] = [];
  for (const { container, key } of annotated(
    [...(spec.initContainers ?? []), ...(spec.containers ?? [])],
    annotations,
  )) {
    const profile = profileOf(annotations[key]!);
    if (profile && isDeepStrictEqual(profile, spec.securityContext?.appArmorProfile)) continue;
    if (profile) container.securityContext = { ...container.securityContext, appArmorProfile: profile };
    warnings.push(`metadata.annotations[${key}]: ${message}`);
  }
  taken.set(pod, warnings);
}

export function takenAnnotationWarnings(pod: Pod): readonly string[] {
  return taken.get(pod) ?? [];
}

export function templateAppArmorWarnings(
  container: Container,
  annotations: Annotations,
  spec: PodSpec,
  field: string,
): string[] {
  return annotated([container], annotations)
    .filter(({ key }) => {
      const own = spec.securityContext?.appArmorProfile;
      return !own || !isDeepStrictEqual(own, profileOf(annotations[key]!));
    })
    .map(({ key }) => `${field}[${key}]: ${message}`);
}

/** Returns the containers that have an AppArmor annotation but no `appArmorProfile` field. */
function annotated(containers: Container[], annotations: Annotations): { container: Container; key: string }[] {
  return containers
    .map((container) => ({ container, key: `${prefix}${container.name}` }))
    .filter(({ container, key }) => Object.hasOwn(annotations, key) && !container.securityContext?.appArmorProfile);
}

function profileOf(value: string): AppArmorProfile | undefined {
  if (value === 'unconfined') return { type: 'Unconfined' };
  if (value === 'runtime/default') return { type: 'RuntimeDefault' };
  const name = /^localhost\/(.+)$/.exec(value)?.[1];
  return name ? { type: 'Localhost', localhostProfile: name } : undefined;
}
