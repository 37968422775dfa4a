/**
 * The logger that product code gets in a simulation. Warnings and errors go to the trace, and a logged programming
 * error fails the run.
 */
import type { Logger } from '../../../src/lib/logger.ts';
import type { World } from '../world.ts';

const programmingError = /^(Type|Range|Reference|Assertion)Error/;
const ignore = () => undefined;

export function createLogger(world: World, host: string, bindings: object = {}): Logger {
  const write = (fields: Record<string, unknown> | string, message = '') => {
    const error = typeof fields === 'string' ? undefined : (fields.err ?? fields.error);
    if (error !== undefined && programmingError.test(String(error))) world.fail(error);
    world.note(() => {
      const all = typeof fields === 'string' ? { fields } : { ...bindings, ...fields };
      const details = Object.entries(all).map(([name, value]) => `${name}=${String(value)}`);
      return `log ${host}: ${message} ${details.join(' ')}`;
    });
  };
  return {
    child: (more: object) => createLogger(world, host, { ...bindings, ...more }),
    isLevelEnabled: () => false,
    trace: ignore,
    debug: ignore,
    info: ignore,
    warn: write,
    error: write,
    fatal: write,
  } as unknown as Logger;
}
