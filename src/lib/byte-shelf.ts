/** @deprecated A released import path. Use src/lib/runtime-tuning/buffer-arena.ts. */

export * from './runtime-tuning/buffer-arena.ts';
export { BufferArena as ByteShelf } from './runtime-tuning/buffer-arena.ts';
