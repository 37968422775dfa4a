/** @deprecated A released import path. The scheduler uses src/scheduler/plugins. */
export { nodePorts } from '../../../released/scheduler/node-plugins.ts';
