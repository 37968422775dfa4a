import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { systemClock } from '../../lib/clock.ts';
import { parseEncryptionConfiguration, providersFor } from './configuration.ts';
import { ciphersByRules } from './configured.ts';

const file = (name: string) => readFileSync(join(import.meta.dirname, 'testdata', name), 'utf8');
const kubernetes = JSON.parse(file('kube-apiserver.json')) as Record<string, string>;

function ciphersFor(text: string, group: string, resource: string) {
  const { choose } = ciphersByRules(parseEncryptionConfiguration(text), {
    always: () => [],
    mayWrite: () => true,
    clock: systemClock,
  });
  return choose({ group, resource })!;
}

describe("kube-apiserver's encryption providers", () => {
  it.each([
    ['aescbc', '', 'secrets'],
    ['aesgcm', 'apps', 'deployments'],
    ['secretbox', 'batch', 'jobs'],
  ])('%s decrypts values that kube-apiserver encrypted, as well as its own', (provider, group, resource) => {
    const ciphers = ciphersFor(file('configuration.yaml'), group, resource);
    const key = kubernetes.key!;
    const open = (value: Uint8Array) => Buffer.from(ciphers.open(value, key)).toString();
    const theirs = Buffer.from(kubernetes[provider]!, 'base64');
    expect(open(theirs)).toBe(kubernetes.plain);
    expect(ciphers.isCurrent(theirs)).toBe(true);
    const ours = ciphers.seal(Buffer.from(kubernetes.plain!), key);
    expect(Buffer.from(ours).toString('latin1', 0, 20)).toBe(theirs.toString('latin1', 0, 20));
    expect(open(ours)).toBe(kubernetes.plain);
    expect(() => open(theirs.subarray(0, -1))).toThrow('cannot be decrypted');
  });

  it('the first provider encrypts new values, and values of the other providers are readable but stale', () => {
    const second = file('configuration.yaml').replace('- aescbc', '- identity: {}\n      - aescbc');
    const ciphers = ciphersFor(second, '', 'secrets');
    const theirs = Buffer.from(kubernetes.aescbc!, 'base64');
    expect(Buffer.from(ciphers.open(theirs, kubernetes.key!)).toString()).toBe(kubernetes.plain);
    expect(ciphers.isCurrent(theirs)).toBe(false);
    expect(Buffer.from(ciphers.seal(Buffer.from('{}'), 'k')).toString()).toBe('{}');
  });
});

const head = 'apiVersion: apiserver.config.k8s.io/v1\nkind: EncryptionConfiguration\nresources:\n';
const rule = (resources: string, providers = '[{identity: {}}]') =>
  `  - {resources: ${resources}, providers: ${providers}}\n`;

describe('parseEncryptionConfiguration', () => {
  it("selects the rules that name a kind, else its group's wildcard, else the global wildcard", () => {
    const rules = parseEncryptionConfiguration(
      head +
        rule('[secrets]', '[{kms: {apiVersion: v2, name: a, endpoint: "unix:///run/kms", timeout: 1m2.5s}}]') +
        rule('["*."]') +
        rule('["*.*"]', '[{identity: {}}, {identity: {}}]'),
    );
    const kms = { name: 'a', endpoint: 'unix:///run/kms', timeoutMs: 62_500 };
    expect(providersFor(rules, { group: '', resource: 'secrets' })).toEqual([{ type: 'kms', kms }]);
    expect(providersFor(rules, { group: '', resource: 'pods' })).toHaveLength(1);
    expect(providersFor(rules, { group: 'apps', resource: 'deployments' })).toHaveLength(2);
  });

  it.each([
    ['kind: Pod', 'must be of kind EncryptionConfiguration'],
    ['kind: Pod', 'but has kind Pod and apiVersion (none)'],
    [head + rule('[]'), 'resources[0].resources must be a list with at least one'],
    [head + rule('["*"]'), "use '*.' to encrypt"],
    [head + rule('[secrets, "*."]'), 'overlapping resources'],
    [head + rule('["*.*"]') + rule('[secrets]'), '"secrets" is masked by the earlier rule "*.*"'],
    [head + rule('[secrets]', '[{}]'), 'one of the providers aesgcm'],
    [head + rule('[secrets]', '[{identity: {}, aescbc: {}}]'), 'more than one provider'],
    [
      head + rule('[secrets]', '[{aescbc: {keys: [{name: a, secret: c2hvcnQ=}]}}]'),
      'not of the expected length, got 5',
    ],
    [head + rule('[secrets]', '[{kms: {name: a, endpoint: "unix:///a"}}]'), 'only v2 is supported'],
  ])('refuses %j', (text, problem) => {
    expect(() => parseEncryptionConfiguration(text)).toThrow(problem);
  });
});
