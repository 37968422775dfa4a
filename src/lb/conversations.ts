/** @deprecated A released import path. Use src/lb/connections.ts. */

export * from './connections.ts';
export { Connections as Conversations } from './connections.ts';
