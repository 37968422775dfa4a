/**
 * Adds default tolerations, so that a pod stays for five minutes on a node that is not ready or unreachable, unless it
 * has its own toleration for that taint. The plugin also runs on updates, because validation rejects an update that
 * omits existing tolerations.
 */
import type { Pod, Toleration } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import { concerns, objectOf } from './scope.ts';
import type { AdmissionPlugin } from './types.ts';

const taints = ['node.kubernetes.io/not-ready', 'node.kubernetes.io/unreachable'];
const tolerationSeconds = 300;

export const defaultTolerations: AdmissionPlugin = {
  name: 'DefaultTolerationSeconds',
  treatsAlike: () => true,
  ...concerns(resources.pods, 'CREATE', 'UPDATE'),
  mutate(request) {
    const { spec } = objectOf<Pod>(request);
    if (!spec) return;
    const given = spec.tolerations ?? [];
    const missing = taints.filter((key) => !given.some((toleration) => tolerates(toleration, key)));
    const added = missing.map((key) => ({ key, operator: 'Exists', effect: 'NoExecute', tolerationSeconds }));
    if (added.length > 0) spec.tolerations = [...given, ...added];
  },
};

function tolerates({ key, effect }: Toleration, taint: string): boolean {
  return (!key || key === taint) && (!effect || effect === 'NoExecute');
}
