import { expect, test } from 'vitest';
import { controllerNames } from './index.ts';
import { selectControllers } from './selection.ts';

test('selects all, all but some, or only some controllers, by Trimast or Kubernetes names', () => {
  const all = ['*', 'bootstrapsigner', 'tokencleaner'];
  expect(selectControllers(all)).toEqual({ disabled: [], missing: [] });
  expect(selectControllers([...all, '-cronjob', '-replicaset-controller']).disabled).toEqual(['replicaset', 'cronjob']);
  const { disabled } = selectControllers(['deployment', 'podgc']);
  expect(disabled).not.toContain('deployment');
  expect(disabled).not.toContain('pod-gc');
  expect(disabled).toContain('job');
});

test('reports an explicitly named controller that is not implemented, and rejects unknown names', () => {
  expect(selectControllers(['*', 'storage-version-gc', 'svm', '-ttl']).missing).toEqual(['storage-version-gc']);
  expect(() => selectControllers(['*', '-cronjobs'])).toThrow('there is no controller "cronjobs"');
});

test('controllers that Kubernetes disables by default must be named explicitly', () => {
  expect(selectControllers(['*']).disabled).toEqual(['bootstrap-signer', 'token-cleaner']);
});

test('rejects disabling only part of a combined controller', () => {
  expect(() => selectControllers(['*', '-csrsigning'])).toThrow('the controller "certificates" combines');
  expect(selectControllers(['*', '-csrsigning', '-csrapproving', '-csrcleaner']).disabled).toContain('certificates');
});

test('an empty selection disables every controller except those that kube-controller-manager does not include', () => {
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
