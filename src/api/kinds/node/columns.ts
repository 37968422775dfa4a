/** The columns of `kubectl get nodes`. */
import type { Node } from '../../generated/types/core-v1.ts';
import { ageColumn, column, nameColumn } from '../../table/column.ts';
import { none, unknown } from '../../table/format.ts';

const wide = { priority: 1 };
const rolePrefix = 'node-role.kubernetes.io/';
const roleLabel = 'kubernetes.io/role';

export const nodeColumns = [
  nameColumn,
  column<Node>('Status', 'Whether the node is ready, and whether it is cordoned.', status),
  column<Node>('Roles', 'The roles of the node, taken from its labels.', roles),
  ageColumn,
  column<Node>(
    'Version',
    'The Kubernetes version that the node reports.',
    ({ status }) => status?.nodeInfo?.kubeletVersion ?? '',
  ),
  column<Node>('Internal-IP', 'The internal IP address of the node.', (node) => address(node, 'InternalIP'), wide),
  column<Node>('External-IP', 'The external IP address of the node.', (node) => address(node, 'ExternalIP'), wide),
  column<Node>('OS-Image', 'Operating system.', ({ status }) => status?.nodeInfo?.osImage || unknown, wide),
  column<Node>('Kernel-Version', 'The kernel version and CPU architecture.', kernel, wide),
  column<Node>(
    'Container-Runtime',
    'The container runtime and its version.',
    ({ status }) => status?.nodeInfo?.containerRuntimeVersion || unknown,
    wide,
  ),
];

function status({ spec, status }: Node): string {
  const ready = status?.conditions?.find((condition) => condition.type === 'Ready');
  const word = ready === undefined ? 'Unknown' : ready.status === 'True' ? 'Ready' : 'NotReady';
  return spec?.unschedulable ? `${word},SchedulingDisabled` : word;
}

function kernel({ status }: Node): string {
  const { kernelVersion, architecture } = status?.nodeInfo ?? {};
  return `${kernelVersion || unknown}${architecture ? ` (${architecture})` : ''}`;
}

function roles({ metadata }: Node): string {
  const found = new Set<string>();
  for (const [key, value] of Object.entries(metadata?.labels ?? {})) {
    if (key.startsWith(rolePrefix) && key.length > rolePrefix.length) found.add(key.slice(rolePrefix.length));
    else if (key === roleLabel && value !== '') found.add(value);
  }
  return found.size === 0 ? none : [...found].sort().join(',');
}

function address({ status }: Node, type: string): string {
  return status?.addresses?.find((one) => one.type === type)?.address ?? none;
}
