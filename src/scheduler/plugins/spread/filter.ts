/** @deprecated A released import path. The scheduler uses src/scheduler/plugins. */
export { withinSkew } from '../../../released/scheduler/topology.ts';
