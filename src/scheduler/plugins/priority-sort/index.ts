import { definePlugin } from '../../framework/plugin.ts';

/** Sorts by descending priority. The queue orders pods of equal priority by arrival. */
export const prioritySort = definePlugin({
  name: 'PrioritySort',
  compare: (a, b) => b.priority - a.priority,
});
