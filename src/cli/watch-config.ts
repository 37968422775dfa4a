/** Watches a configuration file for content changes. It polls, which works on every file system. */
import { unwatchFile, watchFile } from 'node:fs';
import { createLogger } from '../lib/logger.ts';

const intervalMs = 1_000;

/**
 * Calls `changed` with the result of `read` whenever that result changes, and returns a function that stops watching. A
 * read error is logged, and the file is read again at its next change.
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
