/**
 * `trimast/client`. npm puts the sources below `node_modules`, where Node.js strips no types: this file does it for the package's own modules while they
 * are loaded.
 */
import { readFileSync } from 'node:fs';
import { createRequire, registerHooks, stripTypeScriptTypes } from 'node:module';
import { fileURLToPath } from 'node:url';

const sources = new URL('../..', import.meta.url).href;
const hooks = registerHooks({
  load(url, context, next) {
    if (!url.startsWith(sources) || !url.endsWith('.ts')) return next(url, context);
    return { format: 'module', source: withoutTypes(readFileSync(fileURLToPath(url), 'utf8')), shortCircuit: true };
  },
});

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

// Loaded synchronously: with a top-level await, CommonJS programs could not require this module.
const require = createRequire(import.meta.url);
const { connect } = require('./connect.ts');
const { kinds } = require('./kinds.ts');
const { ApiError } = require('../../api/status.ts');
hooks.deregister();

export { ApiError, connect, kinds };
