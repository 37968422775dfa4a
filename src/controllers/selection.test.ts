import { expect, test } from 'vitest';
import { controllerNames } from './index.ts';
import { selectControllers } from './selection.ts';

test('all, all but some, or some: by our names and those of Kubernetes', () => {
  const all = ['*', 'bootstrapsigner', 'tokencleaner'];
  expect(selectControllers(all)).toEqual({ disabled: [], missing: [] });
  expect(selectControllers([...all, '-cronjob', '-replicaset-controller']).disabled).toEqual(['replicaset', 'cronjob']);
  const { disabled } = selectControllers(['deployment', 'podgc']);
  expect(disabled).not.toContain('deployment');
  expect(disabled).not.toContain('pod-gc');
  expect(disabled).toContain('job');
});

test('what is not here is told if it was asked for by name', () => {
  expect(selectControllers(['*', 'storage-version-gc', 'svm', '-ttl']).missing).toEqual(['storage-version-gc']);
  expect(() => selectControllers(['*', '-cronjobs'])).toThrow('there is no controller "cronjobs"');
});

test('what Kubernetes runs only when it is named has to be named here, too', () => {
  expect(selectControllers(['*']).disabled).toEqual(['bootstrap-signer', 'token-cleaner']);
});

test('half of a loop cannot be switched off', () => {
  expect(() => selectControllers(['*', '-csrsigning'])).toThrow('one loop, "certificates", does the work of');
  expect(selectControllers(['*', '-csrsigning', '-csrapproving', '-csrcleaner']).disabled).toContain('certificates');
});

test('every loop can be switched off, but what an API server does by itself, and sidecars of drivers', () => {
  const { disabled } = selectControllers([]);
  expect(controllerNames.filter((name) => !disabled.includes(name))).toEqual([
    'custom-resource-definitions',
    'volume-takeover',
    'volume-attacher',
    'volume-resizer',
    'volume-provisioner',
    'volume-snapshots',
    'volume-snapshotter',
    'volume-capacity',
    'event-ttl',
  ]);
});
