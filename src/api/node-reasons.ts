/** The reason of a node's Ready condition while its agent reports, but the machine lacks the node's address. */
export const addressMissingReason = 'NodeAddressMissing';
