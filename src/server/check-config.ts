/** Validates the files that a master reads at startup in addition to its configuration. */
import { readFileSync } from 'node:fs';
import { decodeText } from '../lib/config/decode-text.ts';
import { type MakeProfiles, readConfiguration } from '../scheduler/configuration/read.ts';
import { loadMasterConfig } from './load-config.ts';

/**
 * Reads the scheduler profiles. Returns undefined without a file, which selects the defaults.
 * @throws ConfigError
 */
export function schedulerProfiles(
  file: string | undefined,
  onUnknown: (message: string) => void,
): MakeProfiles | undefined {
  return file === undefined ? undefined : readConfiguration(decodeText(readFileSync(file)), file, onUnknown);
}

/**
 * Checks that a master would start with this file.
 * @throws Error that describes the mistake
 */
export function checkMasterConfig(file: string): void {
  schedulerProfiles(loadMasterConfig(file).schedulerConfigFile, () => undefined);
}
