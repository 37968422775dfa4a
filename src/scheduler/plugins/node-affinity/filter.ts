/** @deprecated A released import path. The scheduler uses src/scheduler/plugins. */
export { nodeAffinity, nodeAffinityPreference } from '../../../released/scheduler/node-plugins.ts';
