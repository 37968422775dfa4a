/** @deprecated A released import path. Use src/lib/http/node-http.ts. */
export * from './http/node-http.ts';
