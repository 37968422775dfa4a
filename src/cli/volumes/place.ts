/** @deprecated A released import path. Use src/api/volume-binding/home.ts. */
export { type Home, homeOf, homeOn, isAnswering } from '../../api/volume-binding/home.ts';
