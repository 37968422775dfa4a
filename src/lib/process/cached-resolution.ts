/**
 * From then on, what this process has loaded can be imported again when its file is gone: Node.js keeps modules, but looks for the file of each new place that
 * names one.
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
