/** A released import path. */
export { type Home, homeOf, homeOn, isAnswering } from '../../api/volume-binding/home.ts';
