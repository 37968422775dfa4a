/**
 * A ServiceAccount with the annotation `kubernetes.io/enforce-mountable-secrets` limits its pods to the Secrets that it
 * lists.
 */
import type { Container, PodSpec, ServiceAccount } from '../../api/generated/types/core-v1.ts';

const annotation = 'kubernetes.io/enforce-mountable-secrets';
/** The strings that Go's ParseBool parses as true. */
const truths = new Set(['1', 't', 'T', 'true', 'True', 'TRUE']);

/**
 * Returns why the service account forbids the pod, or undefined if the pod is allowed. Only `secret` volumes,
 * environment variables and image pull secrets are checked; as in Kubernetes, projected volumes are not.
 */
export function unlistedSecret(spec: PodSpec, account: ServiceAccount): string | undefined {
  if (!truths.has(account.metadata?.annotations?.[annotation] ?? '')) return undefined;
  const containers = [...(spec.initContainers ?? []), ...spec.containers, ...(spec.ephemeralContainers ?? [])];
  const used = [...(spec.volumes ?? []).map(({ secret }) => secret?.secretName), ...containers.flatMap(secretsInEnv)];
  const pullSecrets = (spec.imagePullSecrets ?? []).map(({ name }) => name);
  for (const [names, field] of [
    [used, 'secrets'],
    [pullSecrets, 'imagePullSecrets'],
  ] as const) {
    const listed = new Set(account[field]?.map(({ name }) => name));
    const name = names.find((one) => one !== undefined && !listed.has(one));
    if (name === undefined) continue;
    const because = `service account ${account.metadata?.name} does not reference that secret in "${field}"`;
    return `secret "${name}" is not allowed because ${because}`;
  }
  return undefined;
}

function secretsInEnv({ env = [], envFrom = [] }: Pick<Container, 'env' | 'envFrom'>): (string | undefined)[] {
  return [
    ...env.map(({ valueFrom }) => valueFrom?.secretKeyRef?.name),
    ...envFrom.map(({ secretRef }) => secretRef?.name),
  ];
}
