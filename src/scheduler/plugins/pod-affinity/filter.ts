/** @deprecated A released import path. The scheduler uses src/scheduler/plugins. */
export { withinPodAffinity } from '../../../released/scheduler/topology.ts';
