/**
 * The labels under kubernetes.io that a node may set on itself, in addition to those in `ownLabelDomains`. All other
 * labels under kubernetes.io and k8s.io are reserved for administrators.
 */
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

export function nodeMaySetLabel(label: string): boolean {
  if (ownLabels.has(label)) return true;
  const domain = label.includes('/') ? label.slice(0, label.indexOf('/')) : '';
  const within = (outer: string) => domain === outer || domain.endsWith(`.${outer}`);
  if (within(restrictedDomain)) return false;
  return ownLabelDomains.some(within) || !['kubernetes.io', 'k8s.io'].some(within);
}
