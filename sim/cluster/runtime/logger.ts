/**
 * The logger that product code gets in a simulation. Warnings and logged errors go to the trace. A programming error
 * fails the run at any log level, because a retry would otherwise hide it.
 */
import type { Logger } from '../../../src/lib/logger.ts';
import type { World } from '../world.ts';

const programmingError = /\b(Type|Range|Reference|Syntax|Assertion)Error\b/;
const bugReport = /this is a bug|handler failed|scheduling a pod failed/;

type Fields = Record<string, unknown> | string;

const errorOf = (fields: Fields) => (typeof fields === 'string' ? undefined : (fields.err ?? fields.error));

export function createLogger(world: World, host: string, bindings: object = {}): Logger {
  const write = (fields: Fields, message = '') => {
    const error = errorOf(fields);
    if (bugReport.test(message) || programmingError.test(String(error))) world.fail(error ?? message);
    world.note(() => {
      const all = typeof fields === 'string' ? { fields } : { ...bindings, ...fields };
      const details = Object.entries(all).map(([name, value]) => `${name}=${String(value)}`);
      return `log ${host}: ${message} ${details.join(' ')}`;
    });
  };
  const writeIfError = (fields: Fields, message?: string) => errorOf(fields) !== undefined && write(fields, message);
  return {
    child: (more: object) => createLogger(world, host, { ...bindings, ...more }),
    isLevelEnabled: () => false,
    trace: writeIfError,
    debug: writeIfError,
    info: writeIfError,
    warn: write,
    error: write,
    fatal: write,
  } as unknown as Logger;
}
