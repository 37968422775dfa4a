/**
 * Parses Kubernetes' `EncryptionConfiguration` (apiserver.config.k8s.io/v1) with kube-apiserver's validation. It
 * assigns providers to kinds. A kind's first provider encrypts, and the others only decrypt.
 */
import { parseDurationMs } from '../../lib/duration.ts';
import { readYaml } from '../../lib/yaml/index.ts';
import type { StoredKind } from './encrypted-kinds.ts';

export interface NamedKey {
  readonly name: string;
  readonly secret: Buffer;
}

export interface KmsProvider {
  readonly name: string;
  /** `unix:///path` */
  readonly endpoint: string;
  readonly timeoutMs: number;
}

export type Provider =
  | { readonly type: 'identity' }
  | { readonly type: 'aescbc' | 'aesgcm' | 'secretbox'; readonly keys: readonly NamedKey[] }
  | { readonly type: 'kms'; readonly kms: KmsProvider };

export interface EncryptionRule {
  /** `*` stands for every resource or every group. */
  readonly kind: StoredKind;
  readonly providers: readonly Provider[];
}

const apiVersion = 'apiserver.config.k8s.io/v1';
const aesKeyBytes = [16, 24, 32];
const keyBytes = { aescbc: aesKeyBytes, aesgcm: aesKeyBytes, secretbox: [32] } as const;
const providerNames = ['aesgcm', 'aescbc', 'secretbox', 'identity', 'kms'] as const;
const defaultKmsTimeoutMs = 3_000;

type Fields = Readonly<Record<string, unknown>>;

/**
 * Parses YAML or JSON.
 *
 * @throws Error if the text cannot be parsed or is invalid. Validation errors name the field and never include a key.
 */
export function parseEncryptionConfiguration(text: string): readonly EncryptionRule[] {
  const file = fieldsOf(readYaml(text), 'the file');
  if (file.kind !== 'EncryptionConfiguration' || file.apiVersion !== apiVersion)
    throw new Error(
      `it must be of kind EncryptionConfiguration with apiVersion ${apiVersion}, but has kind ${file.kind ?? '(none)'} and apiVersion ${file.apiVersion ?? '(none)'}`,
    );
  const rules: EncryptionRule[] = [];
  const kmsNames = new Set<string>();
  for (const [index, entry] of listOf(file.resources, 'resources').entries()) {
    const at = `resources[${index}]`;
    const { resources, providers } = fieldsOf(entry, at);
    const made = listOf(providers, `${at}.providers`).map((one, i) =>
      providerOf(fieldsOf(one, `${at}.providers[${i}]`), `${at}.providers[${i}]`, kmsNames),
    );
    const names = listOf(resources, `${at}.resources`).map(String);
    checkOverlap(names, `${at}.resources`);
    for (const name of names) {
      const kind = kindOf(name, `${at}.resources`);
      const mask = rules.find(
        (rule) => rule.kind.resource === '*' && covers(rule.kind, kind) && !isSame(rule.kind, kind),
      );
      if (mask) throw new Error(`${at}.resources: "${name}" is masked by the earlier rule "${nameOf(mask.kind)}"`);
      rules.push({ kind, providers: made });
    }
  }
  return rules;
}

/**
 * Returns the providers of the rules that name the kind, else of its group's wildcard, else of the global wildcard.
 * Returns undefined if no rule applies.
 */
export function providersFor(rules: readonly EncryptionRule[], kind: StoredKind): readonly Provider[] | undefined {
  const candidates = [kind, { group: kind.group, resource: '*' }, { group: '*', resource: '*' }];
  for (const candidate of candidates) {
    const fitting = rules.filter((rule) => isSame(rule.kind, candidate));
    if (fitting.length > 0) return fitting.flatMap(({ providers }) => providers);
  }
  return undefined;
}

/**
 * Describes the rules by the names of their kinds, providers and keys, so that a change can be detected. The result
 * contains no key material.
 */
export function describeRules(rules: readonly EncryptionRule[]): string {
  const describe = (provider: Provider) => {
    if (provider.type === 'identity') return provider.type;
    if (provider.type === 'kms') return `kms:${provider.kms.name}`;
    return provider.keys.map(({ name }) => `${provider.type}:${name}`).join(',');
  };
  return rules.map(({ kind, providers }) => `${nameOf(kind)}=${providers.map(describe).join(',')}`).join(' ');
}

function isSame(a: StoredKind, b: StoredKind): boolean {
  return a.group === b.group && a.resource === b.resource;
}

function covers(rule: StoredKind, kind: StoredKind): boolean {
  return rule.group === '*' || rule.group === kind.group;
}

function nameOf({ group, resource }: StoredKind): string {
  return group === '' && resource !== '*' ? resource : `${resource}.${group}`;
}

function kindOf(name: string, at: string): StoredKind {
  const refuse = (why: string) => new Error(`${at}: "${name}": ${why}`);
  if (name !== name.toLowerCase()) throw refuse('resource name should not contain capital letters');
  if (name === '*')
    throw refuse("use '*.' to encrypt all the resources from core API group or *.* to encrypt all resources");
  const dot = name.indexOf('.');
  const kind = dot < 0 ? { resource: name, group: '' } : { resource: name.slice(0, dot), group: name.slice(dot + 1) };
  if (kind.group === 'events.k8s.io')
    throw refuse("'*.events.k8s.io' objects are stored using the 'events' API group in etcd. Use 'events' instead");
  if (kind.group === 'extensions')
    throw refuse("'extensions' group has been removed and cannot be used for encryption");
  if (kind.group === '*' && kind.resource !== '*')
    throw refuse('encrypting the same resource across groups is not supported');
  return kind;
}

/** Rejects duplicate and overlapping resources within one list. */
function checkOverlap(names: readonly string[], at: string): void {
  if (new Set(names).size < names.length)
    throw new Error(`${at}: the same resource cannot be specified multiple times`);
  const kinds = names.map((name) => kindOf(name, at));
  const wide = kinds.find((one) => one.resource === '*' && kinds.some((other) => other !== one && covers(one, other)));
  if (wide)
    throw new Error(
      `${at}: using overlapping resources such as 'secrets' and '*.' in the same resource list is not allowed as they will be masked`,
    );
}

function providerOf(fields: Fields, at: string, kmsNames: Set<string>): Provider {
  const found = providerNames.filter((name) => fields[name] !== undefined);
  const [type] = found;
  if (type === undefined) throw new Error(`${at} must set one of the providers ${providerNames.join(', ')}`);
  if (found.length > 1)
    throw new Error(
      `${at}: more than one provider specified in a single element, should split into different list elements`,
    );
  if (type === 'identity') return { type };
  const settings = fieldsOf(fields[type], `${at}.${type}`);
  if (type === 'kms') return { type, kms: kmsOf(settings, `${at}.kms`, kmsNames) };
  const keys = listOf(settings.keys, `${at}.${type}.keys`).map((key, index) =>
    keyOf(fieldsOf(key, `${at}.${type}.keys[${index}]`), `${at}.${type}.keys[${index}]`, keyBytes[type]),
  );
  return { type, keys };
}

function keyOf({ name, secret }: Fields, at: string, lengths: readonly number[]): NamedKey {
  if (typeof name !== 'string' || name === '') throw new Error(`${at}.name is a mandatory field for a key`);
  if (typeof secret !== 'string' || secret === '') throw new Error(`${at}.secret is a mandatory field for a key`);
  const bytes = Buffer.from(secret, 'base64');
  if (bytes.toString('base64') !== secret.replace(/[\r\n]/g, ''))
    throw new Error(`${at}.secret must be base64 encoded`);
  if (!lengths.includes(bytes.length))
    throw new Error(
      `${at}.secret is not of the expected length, got ${bytes.length}, expected one of ${lengths.join(', ')}`,
    );
  return { name, secret: bytes };
}

function kmsOf(fields: Fields, at: string, names: Set<string>): KmsProvider {
  const { name, endpoint, timeout, cachesize, apiVersion: version = 'v1' } = fields;
  if (version !== 'v2') throw new Error(`${at}.apiVersion is "${version}": only v2 is supported`);
  if (typeof name !== 'string' || name === '' || name.includes(':'))
    throw new Error(`${at}.name must be a non-empty string without ":"`);
  if (names.has(name)) throw new Error(`${at}.name: duplicate KMS provider name ${name}, names must be unique`);
  names.add(name);
  if (typeof endpoint !== 'string' || !endpoint.startsWith('unix://'))
    throw new Error(`${at}.endpoint must have the form unix:///PATH`);
  if (cachesize !== undefined) throw new Error(`${at}.cachesize is not supported in v2`);
  const timeoutMs = timeout === undefined ? defaultKmsTimeoutMs : (parseDurationMs(String(timeout)) ?? 0);
  if (!(timeoutMs > 0)) throw new Error(`${at}.timeout should be a positive duration such as 3s`);
  return { name, endpoint, timeoutMs };
}

function fieldsOf(value: unknown, at: string): Fields {
  if (value === null || typeof value !== 'object' || Array.isArray(value)) throw new Error(`${at} must be an object`);
  return value as Fields;
}

function listOf(value: unknown, at: string): readonly unknown[] {
  if (!Array.isArray(value) || value.length === 0) throw new Error(`${at} must be a list with at least one element`);
  return value;
}
