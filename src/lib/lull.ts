/** @deprecated A released import path. Use src/lib/async/debounce.ts. */

export * from './async/debounce.ts';
export { Debounce as Lull, type DebounceOptions as LullOptions } from './async/debounce.ts';
