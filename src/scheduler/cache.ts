/** @deprecated A released import path. The scheduler uses src/scheduler/core.ts. */
export { Cache } from '../released/scheduler/cache.ts';
