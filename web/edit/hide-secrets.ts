/** Masks two versions of a Secret, so that a diff shows which values changed without revealing them. */
import type { KubernetesObject } from '../api/object.ts';

interface Secret extends KubernetesObject {
  readonly data?: Readonly<Record<string, string>>;
}

const hidden = '(hidden)';
/** This annotation must be masked too, because it contains the Secret's values. */
const lastApplied = 'kubectl.kubernetes.io/last-applied-configuration';

export function hideSecrets(before: Secret, after: Secret): [before: Secret, after: Secret] {
  const known = before.data ?? {};
  const describe = (key: string, value: string) => {
    if (!Object.hasOwn(known, key) || known[key] === value) return hidden;
    return value === '' ? '(empty)' : '(hidden, changed)';
  };
  return [hide(before, () => hidden), hide(after, describe)];
}

function hide({ data, metadata, ...rest }: Secret, textOf: (key: string, value: string) => string): Secret {
  const { annotations } = metadata;
  const shown = annotations && lastApplied in annotations ? { ...annotations, [lastApplied]: hidden } : annotations;
  return {
    ...rest,
    metadata: { ...metadata, ...(shown && { annotations: shown }) },
    ...(data && { data: Object.fromEntries(Object.entries(data).map(([key, value]) => [key, textOf(key, value)])) }),
  };
}
