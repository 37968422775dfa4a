/** @deprecated A released import path. Use src/lib/http/header-text.ts. */
export * from './http/header-text.ts';
