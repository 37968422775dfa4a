/** The Secret strategy. The type determines the required keys, and `stringData` is write-only. */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import type { FieldError } from '../../definition.ts';
import type { Secret } from '../../generated/types/core-v1.ts';
import { fieldInvalid, fieldRequired } from '../../meta/field-error.ts';
import { validateImmutable, validateKeys, validateSize } from '../data/validate-data.ts';
import { typedStrategy } from '../strategy.ts';

const serviceAccountName = 'kubernetes.io/service-account.name';

const requiredKeys: Readonly<Record<string, readonly string[]>> = {
  'kubernetes.io/dockercfg': ['.dockercfg'],
  'kubernetes.io/dockerconfigjson': ['.dockerconfigjson'],
  'kubernetes.io/ssh-auth': ['ssh-privatekey'],
  'kubernetes.io/tls': ['tls.crt', 'tls.key'],
};

/** The required keys whose values must also be valid JSON, because they are parsed as registry credentials. */
const jsonKeys: readonly string[] = ['.dockercfg', '.dockerconfigjson'];

export const secretStrategy = typedStrategy<Secret>({
  setDefaults(secret) {
    secret.type ||= 'Opaque';
    if (!secret.stringData) return;
    secret.data ??= {};
    for (const [key, value] of Object.entries(secret.stringData)) {
      secret.data[key] = Buffer.from(value).toString('base64');
    }
    delete secret.stringData;
  },
  warnings: ({ type, data = {} }) =>
    type === 'kubernetes.io/tls' ? keyPairWarnings(data['tls.crt'] ?? '', data['tls.key'] ?? '') : [],
  validate(secret) {
    return [
      ...validateKeys(secret.data, 'data'),
      ...validateSize('data', undefined, secret.data),
      ...validateType(secret),
    ];
  },
  validateUpdate(secret, old) {
    const errors = validateImmutable(secret, old);
    if (secret.type !== old.type) errors.push(fieldInvalid('type', secret.type, 'field is immutable'));
    return errors;
  },
});

function validateType({ type = '', data = {}, metadata }: Secret): FieldError[] {
  if (type === 'kubernetes.io/service-account-token') {
    const name = metadata?.annotations?.[serviceAccountName];
    return name ? [] : [fieldRequired(`metadata.annotations[${serviceAccountName}]`)];
  }
  if (type === 'kubernetes.io/basic-auth') {
    const keys = ['username', 'password'];
    return keys.some((key) => Object.hasOwn(data, key)) ? [] : keys.map((key) => fieldRequired(`data[${key}]`));
  }
  return (requiredKeys[type] ?? []).flatMap((key) => {
    if (!Object.hasOwn(data, key)) return [fieldRequired(`data[${key}]`)];
    return jsonKeys.includes(key) ? validateJson(`data[${key}]`, data[key]!) : [];
  });
}

function validateJson(field: string, base64: string): FieldError[] {
  try {
    JSON.parse(Buffer.from(base64, 'base64').toString('utf8'));
    return [];
  } catch (error) {
    return [fieldInvalid(field, '<secret contents redacted>', (error as Error).name)];
  }
}

/** Returns a warning if the certificate or key, both given in base64, cannot be parsed, or if they do not match. */
function keyPairWarnings(...entries: [certificate: string, key: string]): string[] {
  const [certificate, key] = entries.map((entry) => Buffer.from(entry, 'base64').toString('utf8')) as [string, string];
  const wrong = [
    ['certificate', certificate],
    ['key', key],
  ].find(([, text]) => !/-----BEGIN [A-Z0-9 ]+-----/.test(text!));
  if (wrong) return [`tls: failed to find any PEM data in ${wrong[0]} input`];
  try {
    const fits = new X509Certificate(certificate).checkPrivateKey(createPrivateKey(key));
    return fits ? [] : ['tls: private key does not match public key'];
  } catch (error) {
    return [`tls: failed to parse certificate or private key: ${(error as Error).message}`];
  }
}
