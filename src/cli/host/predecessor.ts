/** A process that replaces another one learns the predecessor's identity from its environment. */
import { type ProcessIdentity, signalProcess } from './processes.ts';

const variable = 'TRIMAST_PREDECESSOR';

/** Returns the environment variable for the new process. */
export function predecessorIs({ pid, startTime }: ProcessIdentity): Readonly<Record<string, string>> {
  return { [variable]: JSON.stringify({ pid, startTime }) };
}

/** In the new process, returns a function that sends SIGTERM to the predecessor, or undefined if there is none. */
export function predecessorsEnd(): (() => void) | undefined {
  const text = process.env[variable];
  if (text === undefined) return undefined;
  const old = JSON.parse(text) as ProcessIdentity;
  return () => void signalProcess(old, 'SIGTERM');
}
