/** @deprecated A released import path. The scheduler uses src/scheduler/plugins. */
export { spreadByOwner } from '../../../released/scheduler/node-plugins.ts';
