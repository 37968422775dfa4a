/**
 * A node may write only its own Node object. It may not set reserved labels or, once the Node exists, change its
 * taints, because administrators control scheduling with them.
 */
import type { Node } from '../../../api/generated/types/core-v1.ts';
import { nodeMaySetLabel } from '../../../api/meta/node-labels.ts';
import { changedLabels, type NodeRequest, same } from './rule.ts';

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
  const wrong = changedLabels(now, before).filter((label) => !nodeMaySetLabel(label));
  if (wrong.length === 0) return;
  const list = wrong.sort().join(', ');
  if (before) refuse(`is not allowed to modify labels: ${list}`);
  refuse(`node "${node}" is not allowed to set the following labels: ${list}`);
}
