import { expect, it } from 'vitest';
import { nodeSettings, unusedNodeOptionsProblem } from './node-options.ts';

it('turns --node-label and --node-taint into agent settings', () => {
  expect(nodeSettings({})).toBeUndefined();
  expect(
    nodeSettings({ nodeLabel: ['tier=db', 'topology.kubernetes.io/zone=a'], nodeTaint: ['db:NoSchedule'] }),
  ).toEqual({
    labels: { tier: 'db', 'topology.kubernetes.io/zone': 'a' },
    taints: ['db:NoSchedule'],
  });
});

it.each([
  [{ nodeLabel: ['tier'] }, 'expected KEY=VALUE'],
  [{ nodeLabel: ['tier=a b'] }, 'a valid label must be'],
  [{ nodeLabel: ['node-role.kubernetes.io/worker='] }, 'use "kubectl label node"'],
  [{ nodeTaint: ['db:Never'] }, '--node-taint: taint "db:Never"'],
])('rejects the options %j', (options, message) => {
  expect(() => nodeSettings(options)).toThrow(message);
});

it('rejects --node-taint when no node is created', () => {
  expect(unusedNodeOptionsProblem({ nodeTaint: ['a:NoSchedule'] }, false)).toContain('add --worker');
  expect(unusedNodeOptionsProblem({}, false)).toBeUndefined();
});
