/** @deprecated A released import path. The scheduler uses src/scheduler/core.ts. */
export { type Placement, place } from '../released/scheduler/place.ts';
