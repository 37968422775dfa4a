/** @deprecated A released import path. Use src/lib/net/join-duplexes.ts. */
export * from './net/join-duplexes.ts';
