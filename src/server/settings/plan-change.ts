/** Computes the next settings record from a request of `trimast config set|unset`. Pure. */
import { isDeepStrictEqual } from 'node:util';
import { isServiceName, isSharedApiAddress } from '../certificates/reserved-names.ts';
import type { MasterConfig } from '../config.ts';
import { credentialsKey, keyProblem, parseSetting } from './keys.ts';
import { overlay, sharedNames } from './overlay.ts';
import type { ChangeRequest, SettingsRecord } from './types.ts';

const maxRetiredNames = 500;
const localNames = ['localhost', '127.0.0.1', '::1'];

export interface PlannedChange {
  readonly record: SettingsRecord;
  readonly changed: readonly string[];
  /** New credentials, to be stored in the Secret that the record names. */
  readonly credentials: string | undefined;
}

/**
 * `secretName` names the Secret for any new credentials.
 * @throws Error that says what is wrong with the request
 */
export function planChange(
  base: MasterConfig,
  before: SettingsRecord,
  { set = {}, unset = [] }: ChangeRequest,
  secretName: string,
): PlannedChange {
  const isText = (value: unknown) => typeof value === 'string';
  if (!set || typeof set !== 'object' || !Array.isArray(unset) || ![...Object.values(set), ...unset].every(isText))
    throw new Error('"set" must be an object of strings, and "unset" a list of strings');
  const values = { ...before.values };
  for (const key of unset) {
    const problem = Object.hasOwn(values, key) ? undefined : keyProblem(key);
    if (problem) throw new Error(problem);
    delete values[key];
  }
  for (const [key, text] of Object.entries(set)) values[key] = parseSetting(key, text);
  const credentials = credentialsKey in set ? (values[credentialsKey] as string) : undefined;
  if (credentials !== undefined) values[credentialsKey] = secretName;

  const keys = [...new Set([...Object.keys(set), ...unset])];
  const changed = keys.filter((key) => !isDeepStrictEqual(values[key], before.values[key]));
  const namesOf = (stored: SettingsRecord['values']) => sharedNames(overlay(base, stored).config);
  const wanted = namesOf(values);
  // These names are never retired, because every master's certificate needs them regardless of `apiNames`.
  const isBuiltIn = (name: string) =>
    localNames.includes(name) ||
    isServiceName(name, base.network) ||
    isSharedApiAddress(name, { serviceCidr: base.network.serviceCidr, clusterDomain: base.network.clusterDomain });
  const retiredNames = [...new Set([...before.retiredNames, ...namesOf(before.values)])]
    .filter((name) => !wanted.includes(name) && !isBuiltIn(name))
    .slice(-maxRetiredNames);
  return { record: { ...before, values, retiredNames }, changed, credentials };
}
