/**
 * Runs Helm 3 through the lifecycle of a release, with a test chart that has hooks, a CRD and a test. The hooks are
 * Jobs. A full run adds a release whose hooks are pods.
 */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Cluster } from '../support/cluster.ts';
import { findHelm } from './clients/tools.ts';

const helm = findHelm();
const chart = join(import.meta.dirname, 'clients/chart');
const waitSeconds = '--timeout=180s';
const hookKinds = process.env.TRIMAST_FULL === '1' ? ['Pod', 'Job'] : ['Job'];
const runs = !('missing' in helm);

describe(`Helm ${'missing' in helm ? `(skipped: ${helm.missing})` : ''}`, () => {
  const cluster = new Cluster();

  beforeAll(async () => {
    if (runs) await cluster.up('--masters', '1', '--workers', '1');
  });
  afterAll(async () => {
    if (runs) await cluster.destroy();
  });

  const run = async (...args: string[]) => {
    const { file } = helm as { file: string };
    const env = { ...process.env, KUBECONFIG: cluster.kubeconfig };
    const { stdout } = await promisify(execFile)(file, [...args, `--namespace=shop`], { env });
    return stdout;
  };
  const greeting = () => cluster.kubectl('-n shop get configmap shop -o jsonpath={.data.greeting}');

  test.skipIf(!runs).each(hookKinds)(
    'installs, upgrades, rolls back and uninstalls a release with hooks of kind %s',
    async (hookKind) => {
      const values = ['--set', `hookKind=${hookKind}`];
      await run('install', 'shop', chart, '--create-namespace', '--wait', waitSeconds, ...values);
      expect(await greeting()).toBe('hello');
      expect(await cluster.kubectl('-n shop get sign shop -o jsonpath={.spec.text}')).toBe('hello');
      expect(await cluster.kubectl('-n shop get deployment shop -o jsonpath={.status.availableReplicas}')).toBe('1');

      const changed = [...values, '--set', 'greeting=changed', '--set', 'replicas=2'];
      await run('upgrade', 'shop', chart, '--wait', waitSeconds, ...changed);
      expect(await greeting()).toBe('changed');
      expect(await run('test', 'shop', waitSeconds)).toContain('Phase:          Succeeded');

      await run('rollback', 'shop', '1', '--wait', waitSeconds);
      expect(await greeting()).toBe('hello');
      const history = JSON.parse(await run('history', 'shop', '-o', 'json')) as { revision: number; status: string }[];
      expect(history.map(({ revision, status }) => [revision, status])).toEqual([
        [1, 'superseded'],
        [2, 'superseded'],
        [3, 'deployed'],
      ]);

      // An upgrade with an invalid value fails, and the greeting stays unchanged.
      await expect(run('upgrade', 'shop', chart, '--set', 'replicas=-1', ...values)).rejects.toThrow('spec.replicas');
      expect(await greeting()).toBe('hello');

      await run('uninstall', 'shop', '--wait', waitSeconds);
      const left = await cluster.kubectl('-n shop get deployments,services,signs -o name');
      expect(left).toBe('');
      // Helm never removes CRDs on uninstall.
      await cluster.kubectl('get crd signs.shop.example.com');
    },
  );
});
