/** Reads and validates a master's configuration and the scheduler configuration that it names. */
import { readFileSync } from 'node:fs';
import { decodeText } from '../lib/config/decode-text.ts';
import { type MakeProfiles, readConfiguration } from '../scheduler/configuration/read.ts';
import { loadMasterConfig } from './load-config.ts';

/**
 * Reads the scheduler profiles. Returns undefined without a file, which selects the defaults.
 * @throws ConfigError if the content is invalid, or the file system's error if the file cannot be read
 */
export function schedulerProfiles(
  file: string | undefined,
  onUnknown: (message: string) => void,
): MakeProfiles | undefined {
  return file === undefined ? undefined : readConfiguration(decodeText(readFileSync(file)), file, onUnknown);
}

/**
 * Checks that this configuration file, and the scheduler configuration that it names, are valid. It does not prove that
 * the master would start.
 * @throws Error that describes the mistake
 */
export function checkMasterConfig(file: string): void {
  schedulerProfiles(loadMasterConfig(file).schedulerConfigFile, () => undefined);
}
