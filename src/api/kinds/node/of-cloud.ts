/** The standard Kubernetes taint and annotation that an agent sets on its Node for the cloud controllers. */
import type { Taint } from '../../generated/types/core-v1.ts';

/** Keeps pods off a new Node until the cloud controller has initialized it. */
export const uninitializedTaint: Taint = {
  key: 'node.cloudprovider.kubernetes.io/uninitialized',
  value: 'true',
  effect: 'NoSchedule',
};

/**
 * The agent's addresses, comma-separated. The cloud provider must know them. Once it has set the node's addresses, the
 * agent stops setting them.
 */
export const providedAddressAnnotation = 'alpha.kubernetes.io/provided-node-ip';
