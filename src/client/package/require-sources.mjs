/** npm puts the sources below `node_modules`, where Node.js strips no types: this does it while they are loaded. */
import { readFileSync } from 'node:fs';
import { createRequire, registerHooks, stripTypeScriptTypes } from 'node:module';
import { fileURLToPath } from 'node:url';

const sources = new URL('../..', import.meta.url).href;

/**
 * Synchronous: with a top-level await, CommonJS programs could not require the package.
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

/** Without the warning that this function of Node.js is young: whoever imports this package has no part in that. */
function withoutTypes(source) {
  const { emitWarning } = process;
  process.emitWarning = () => undefined;
  try {
    return stripTypeScriptTypes(source);
  } finally {
    process.emitWarning = emitWarning;
  }
}
