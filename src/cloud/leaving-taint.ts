import type { Taint } from '../api/generated/types/core-v1.ts';

/**
 * Marks a node that is about to be removed: only pods that tolerate the taint are scheduled to it, and load balancers
 * exclude it. Many tools recognize this key.
 */
export const leavingTaint: Taint = { key: 'ToBeDeletedByClusterAutoscaler', effect: 'NoSchedule' };
