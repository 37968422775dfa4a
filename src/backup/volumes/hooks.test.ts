import { expect, test } from 'vitest';
import type { EnvVar, Pod } from '../../api/generated/types/core-v1.ts';
import { hooksOf, hookVariables, withoutHookOutput } from './hooks.ts';

const { pre, post, timeout } = hookVariables;
const podWith = (env: EnvVar[], state: object = { running: {} }) =>
  ({
    metadata: { name: 'db', uid: 'u', annotations: { [pre]: 'never' } },
    spec: { containers: [{ name: 'main', env }], ephemeralContainers: [{ name: 'debug', env }] },
    status: { containerStatuses: [{ name: 'main', state }] },
  }) as unknown as Pod;

test('hooks come only from the environment of running containers', () => {
  const env = [
    { name: pre, value: '[ -e x ] && sync' },
    { name: post, value: '["rm", "a b"]' },
  ];
  expect(hooksOf([podWith(env)])).toMatchObject([{ pre: ['/bin/sh', '-c', '[ -e x ] && sync'], post: ['rm', 'a b'] }]);
  expect(hooksOf([podWith([]), podWith(env, { waiting: {} })])).toEqual([]);
});

test.each<EnvVar>([
  { name: pre, valueFrom: { fieldRef: { fieldPath: 'metadata.name' } } },
  { name: pre, value: '["unclosed' },
  { name: timeout, value: '11m' },
  { name: timeout, value: 'soon' },
])('rejects the hook variable %j', (variable) => {
  expect(() => hooksOf([podWith([variable])])).toThrow(`${variable.name} of pod "db"`);
});

test('withoutHookOutput keeps which hook failed, and drops what it printed', () => {
  const hook = 'on node "a": pre hook in pod "db-0", container "db"';
  expect(withoutHookOutput(`${hook}: exit status 2: + mysqldump -pcanary`)).toBe(`${hook} failed`);
  expect(withoutHookOutput(`${hook} did not finish within 5 s`)).toBe(`${hook} did not finish within 5 s`);
});
