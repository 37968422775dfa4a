/** @deprecated A released import path. The scheduler uses src/scheduler/plugins. */
export { nodeUnschedulable } from '../../../released/scheduler/node-plugins.ts';
