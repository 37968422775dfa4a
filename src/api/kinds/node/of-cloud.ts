/** The standard Kubernetes taint and annotation that an agent sets on its Node for the cloud controllers. */
import type { Taint } from '../../generated/types/core-v1.ts';

/** Keeps pods off a new Node until the cloud controller has initialized it. */
export const uninitializedTaint: Taint = {
  key: 'node.cloudprovider.kubernetes.io/uninitialized',
  value: 'true',
  effect: 'NoSchedule',
};

/**
 * The node's IP addresses as the agent sees them, comma-separated. The cloud provider must recognize these addresses.
 * The agent's reports do not overwrite the addresses in the status of a Node that has this annotation.
 */
export const providedAddressAnnotation = 'alpha.kubernetes.io/provided-node-ip';
