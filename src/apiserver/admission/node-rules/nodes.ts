/** A node writes only its own Node, and not the labels and taints by which administrators steer pods. */
import type { Node } from '../../../api/generated/types/core-v1.ts';
import { changedLabels, type NodeRequest, same } from './rule.ts';

/** Labels under kubernetes.io and k8s.io that an agent may set on its own node; others of those domains are the administrator's. */
const ownLabels = new Set([
  'kubernetes.io/hostname',
  'kubernetes.io/arch',
  'kubernetes.io/os',
  'beta.kubernetes.io/arch',
  'beta.kubernetes.io/os',
  'beta.kubernetes.io/instance-type',
  'node.kubernetes.io/instance-type',
  'topology.kubernetes.io/region',
  'topology.kubernetes.io/zone',
  'failure-domain.beta.kubernetes.io/region',
  'failure-domain.beta.kubernetes.io/zone',
]);
const ownLabelDomains = ['kubelet.kubernetes.io', 'node.kubernetes.io'];
const restrictedDomain = 'node-restriction.kubernetes.io';

export function admitNode({ request, node, refuse }: NodeRequest): void {
  const { operation, name, object, oldObject } = request;
  if (name !== node) refuse(`node "${node}" is not allowed to modify node "${name}"`);
  const now = (object ?? {}) as Node;
  const before = oldObject as Node | undefined;
  if (operation === 'DELETE') return;
  if (operation === 'UPDATE' && before) {
    if (now.spec?.configSource && !same(now.spec.configSource, before.spec?.configSource)) {
      refuse(`node "${node}" is not allowed to update configSource to a new non-nil configSource`);
    }
    if (!same(before.spec?.taints ?? [], now.spec?.taints ?? [])) {
      refuse(`node "${node}" is not allowed to modify taints`);
    }
    if (!same(before.metadata?.ownerReferences ?? [], now.metadata?.ownerReferences ?? [])) {
      refuse(`node "${node}" is not allowed to modify ownerReferences`);
    }
  } else if (now.spec?.configSource) {
    refuse(`node "${node}" is not allowed to create pods with a non-nil configSource`);
  }
  const wrong = changedLabels(now, before).filter((label) => !mayLabel(label));
  if (wrong.length === 0) return;
  const list = wrong.sort().join(', ');
  if (before) refuse(`is not allowed to modify labels: ${list}`);
  refuse(`node "${node}" is not allowed to set the following labels: ${list}`);
}

function mayLabel(label: string): boolean {
  if (ownLabels.has(label)) return true;
  const domain = label.includes('/') ? label.slice(0, label.indexOf('/')) : '';
  const within = (outer: string) => domain === outer || domain.endsWith(`.${outer}`);
  if (within(restrictedDomain)) return false;
  return ownLabelDomains.some(within) || !['kubernetes.io', 'k8s.io'].some(within);
}
