/**
 * The reason in a node's Ready condition when its agent is reporting, but the node's IP address is not configured on
 * the machine.
 */
export const addressMissingReason = 'NodeAddressMissing';
