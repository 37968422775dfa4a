/**
 * Loads the TypeScript sources and strips their types. Node.js does not strip types under `node_modules`, where npm
 * installs the package.
 */
import { readFileSync } from 'node:fs';
import { createRequire, registerHooks, stripTypeScriptTypes } from 'node:module';
import { fileURLToPath } from 'node:url';

const sources = new URL('../..', import.meta.url).href;

/**
 * Loads the modules at `paths` and returns their exports. It is synchronous, because CommonJS programs could not
 * require the package if it had a top-level await.
 *
 * @param {string} from the URL that `paths` are relative to
 * @param {string[]} paths
 */
export function requireSources(from, paths) {
  const hooks = registerHooks({
    load(url, context, next) {
      if (!url.startsWith(sources) || !url.endsWith('.ts')) return next(url, context);
      return { format: 'module', source: withoutTypes(readFileSync(fileURLToPath(url), 'utf8')), shortCircuit: true };
    },
  });
  try {
    const require = createRequire(from);
    return paths.map((path) => require(path));
  } finally {
    hooks.deregister();
  }
}

/** Strips types and suppresses Node.js's ExperimentalWarning, which users of this package cannot act on. */
function withoutTypes(source) {
  const { emitWarning } = process;
  process.emitWarning = () => undefined;
  try {
    return stripTypeScriptTypes(source);
  } finally {
    process.emitWarning = emitWarning;
  }
}
