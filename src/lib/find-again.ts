/** @deprecated A released import path. Use src/lib/process/cached-resolution.ts. */

export * from './process/cached-resolution.ts';
export { cacheModuleResolution as findModulesAgain } from './process/cached-resolution.ts';
