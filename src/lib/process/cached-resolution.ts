/**
 * Lets this process import an already loaded module after its file has been deleted. Node.js caches modules, but still
 * resolves the file for each new importer.
 */
import { type ResolveFnOutput, registerHooks } from 'node:module';

export function cacheModuleResolution(): void {
  const packages = new Map<string, ResolveFnOutput>();
  registerHooks({
    resolve(specifier, context, nextResolve) {
      const isFile = /^(\.|file:)/.test(specifier);
      try {
        const found = nextResolve(specifier, context);
        if (!isFile) packages.set(specifier, found);
        return found;
      } catch (error) {
        const known = isFile ? { url: new URL(specifier, context.parentURL).href } : packages.get(specifier);
        if (!known) throw error;
        return { ...known, shortCircuit: true };
      }
    },
  });
}
