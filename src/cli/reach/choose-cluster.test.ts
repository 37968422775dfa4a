import { expect, test } from 'vitest';
import { type ClusterOptions, chooseCluster, type Surroundings } from './choose-cluster.ts';

const nothing: Surroundings = {
  dir: undefined,
  kubeconfig: undefined,
  defaultDir: '/repo/.trimast',
  hasDefaultCluster: false,
  machine: undefined,
};
const choose = (options: ClusterOptions, around: Partial<Surroundings>) =>
  chooseCluster(options, { ...nothing, ...around });

test('options take precedence over the environment, and TRIMAST_DIR over detected clusters', () => {
  const all = { dir: '/env', kubeconfig: '/env.conf', hasDefaultCluster: true, machine: 'master' } as const;
  expect(choose({ dir: '/typed' }, all)).toEqual({ kind: 'folder', dir: '/typed' });
  expect(choose({ kubeconfig: '/typed.conf' }, all)).toEqual({ kind: 'kubeconfig', file: '/typed.conf' });
  expect(choose({}, all)).toEqual({ kind: 'folder', dir: '/env' });
  expect(choose({}, { ...all, dir: undefined })).toEqual({ kind: 'folder', dir: '/repo/.trimast' });
  expect(choose({}, { machine: 'master', kubeconfig: '/env.conf' })).toEqual({ kind: 'machine' });
  expect(choose({}, { machine: 'worker', kubeconfig: ':/a:/b' })).toEqual({ kind: 'kubeconfig', file: '/a:/b' });
});

test('says what to do when no single cluster can be chosen', () => {
  expect(() => choose({ dir: '/a', kubeconfig: '/b' }, {})).toThrow('pass only one of them');
  expect(() => choose({}, { machine: 'worker' })).toThrow('run the command on a master');
  expect(() => choose({}, { machine: 'closed' })).toThrow('as root');
  expect(() => choose({}, {})).toThrow('no cluster in /repo/.trimast: create one with "trimast up"');
});
