/** Reads and validates the configuration file of any Trimast program. */
import { readFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { checkFields } from './check-fields.ts';
import { ConfigError } from './config-error.ts';
import { decodeText } from './decode-text.ts';
import type { Fields } from './fields.ts';
import { parseJson } from './parse-json.ts';

/**
 * `onUnknown` receives a warning for each field that this version does not know.
 *
 * @throws ConfigError that names the file and the field
 */
export function readConfig<T>(file: string, fields: Fields, onUnknown: (message: string) => void): T {
  return checkFields(readConfigObject(file), fields, { file, folder: dirname(resolve(file)), onUnknown }) as T;
}

/**
 * Parses the file without validating its fields.
 *
 * @throws ConfigError if the file cannot be read or is not a JSON object
 */
export function readConfigObject(file: string): Record<string, unknown> {
  let config: unknown;
  try {
    config = parseJson(decodeText(readFileSync(file)));
  } catch (cause) {
    throw new ConfigError(`cannot read the configuration "${file}": ${(cause as Error).message}`, { cause });
  }
  if (typeof config !== 'object' || config === null || Array.isArray(config))
    throw new ConfigError(`configuration ${file}: expected a JSON object`);
  return config as Record<string, unknown>;
}
