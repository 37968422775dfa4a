/** Tests of validation edge cases and error messages, across several kinds. */
import { expect, test } from 'vitest';
import type { FieldError, Strategy } from '../definition.ts';
import { signerNameProblems } from './certificate-signing-request/signer-name.ts';
import { endpointSliceStrategy } from './endpoints/strategy.ts';
import { validateFlowSchema } from './flow-schema/validate.ts';
import { resourceQuotaStrategy } from './resource-quota/strategy.ts';

const messages = (errors: readonly FieldError[]) => errors.map(({ message }) => message);
const validate = (strategy: Strategy, object: object) => messages(strategy.validate!(object as never));

test('a quota scope restricts only standard resource names, and VolumeAttributesClass applies to claims', () => {
  const scoped = (scope: string, name: string) =>
    validate(resourceQuotaStrategy, { spec: { scopes: [scope], hard: { [name]: '1' } } });
  expect(scoped('NotTerminating', 'count/pods')).toEqual([]);
  expect(scoped('BestEffort', 'count/pods')).toEqual([]);
  expect(scoped('VolumeAttributesClass', 'requests.storage')).toEqual([]);
  expect(scoped('VolumeAttributesClass', 'persistentvolumeclaims')).toEqual([]);
  const scopeSelector = { matchExpressions: [{ scopeName: 'BestEffort', operator: 'Exists' }] };
  expect(validate(resourceQuotaStrategy, { spec: { scopeSelector, hard: { 'count/pods': '1' } } })).toEqual([]);
  const refused = [expect.stringContaining('unsupported scope applied to resource')];
  expect(scoped('NotTerminating', 'requests.storage')).toEqual(refused);
  expect(scoped('BestEffort', 'cpu')).toEqual(refused);
  expect(scoped('BestEffort', 'hugepages-2Mi')).toEqual(refused);
});

test.each(['http', ''])('an EndpointSlice reports the duplicate port name "%s" as given', (name) => {
  const port = { name, protocol: 'TCP' };
  expect(validate(endpointSliceStrategy, { addressType: 'IPv4', ports: [port, port] })).toEqual([
    `Duplicate value: "${name}"`,
  ]);
});

test('a FlowSchema error names the subject kind as it must be spelled', () => {
  const subjects = [{ kind: 'Group', group: { name: 'g' }, user: { name: 'u' } }];
  const spec = { priorityLevelConfiguration: { name: 'a' }, rules: [{ subjects }] };
  expect(messages(validateFlowSchema({ spec }))).toContain(
    "Forbidden: user is forbidden when subject kind is not 'User'",
  );
});

test('a signer name with a long domain is reported for the limit that it exceeds', () => {
  expect(messages(signerNameProblems('signerName', `${'a.'.repeat(130)}com/x`))).toEqual([
    expect.stringContaining('253'),
  ]);
});
