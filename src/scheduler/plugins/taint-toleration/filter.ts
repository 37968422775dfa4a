/** @deprecated A released import path. The scheduler uses src/scheduler/plugins. */
export { taintPreference, taintToleration } from '../../../released/scheduler/node-plugins.ts';
