/** Watches a configuration file for content changes. It polls, which works on every file system. */
import { unwatchFile, watchFile } from 'node:fs';
import { createLogger } from '../lib/logger.ts';

const intervalMs = 1_000;

/**
 * Calls `read` after each change of the file, and `changed` if the result differs from the last one. Returns a function
 * that stops watching. An error of the initial read is thrown; a later one is logged.
 */
export function watchConfig<T>(file: string, read: () => T, changed: (config: T) => void): () => void {
  let last = JSON.stringify(read());
  const listener = () => {
    let config: T;
    try {
      config = read();
    } catch (error) {
      createLogger('config').warn({ file, error: String(error) }, 'the changed configuration was not applied');
      return;
    }
    const text = JSON.stringify(config);
    if (text === last) return;
    last = text;
    changed(config);
  };
  watchFile(file, { interval: intervalMs, persistent: false }, listener);
  return () => unwatchFile(file, listener);
}
