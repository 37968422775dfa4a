/** @deprecated A released import path. The scheduler uses src/scheduler/plugins. */
export { leastAllocated, nodeResourcesFit } from '../../../released/scheduler/node-plugins.ts';
