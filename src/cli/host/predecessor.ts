/** A process that takes the place of another one knows it by its environment. */
import { type ProcessIdentity, signalProcess } from './processes.ts';

const variable = 'TRIMAST_PREDECESSOR';

/** For the environment of the new process. */
export function predecessorIs({ pid, startTime }: ProcessIdentity): Readonly<Record<string, string>> {
  return { [variable]: JSON.stringify({ pid, startTime }) };
}

/** In the new process: what ends the old one. Undefined: there is none. */
export function predecessorsEnd(): (() => void) | undefined {
  const text = process.env[variable];
  if (text === undefined) return undefined;
  const old = JSON.parse(text) as ProcessIdentity;
  return () => void signalProcess(old, 'SIGTERM');
}
