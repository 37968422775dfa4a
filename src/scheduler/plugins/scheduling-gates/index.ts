import { definePlugin } from '../../framework/plugin.ts';

/** Holds a pod back until all of its scheduling gates are removed. */
export const schedulingGates = definePlugin({
  name: 'SchedulingGates',
  preEnqueue: ({ gates }) => (gates.length > 0 ? `waiting for scheduling gates: [${gates.join(' ')}]` : undefined),
});
