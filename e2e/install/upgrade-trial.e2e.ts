/**
 * Tries an upgrade of a single master, which otherwise activates new formats at its first start. The release has an
 * older log layout and a lower feature level than this version.
 */
import { execFile } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, expect, test } from 'vitest';
import { Cluster } from '../support/cluster.ts';
import { hasRelease, Release } from '../support/released.ts';

const released = '8b724f9';
const launcher = resolve(import.meta.dirname, '../../trimast');
const newKind = JSON.stringify({
  ...{ apiVersion: 'resource.k8s.io/v1', kind: 'DeviceTaintRule', metadata: { name: 'rule' } },
  spec: { taint: { key: 'k', effect: 'NoSchedule' } },
});

let cluster: Cluster | undefined;
let old: Release | undefined;

afterAll(async () => {
  await cluster?.destroy();
  old?.remove();
});

test.skipIf(!hasRelease(released))(
  `a trial upgrade from ${released} can be rolled back until it is finalized`,
  async () => {
    const [its, release] = [new Cluster(), new Release(released)];
    [cluster, old] = [its, release];
    const pids = async () => (await its.members()).map(({ pid }) => pid);
    await release.run(its.dir, 'up', '--masters', '1', '--workers', '0');

    const before = await pids();
    expect(await its.must('upgrade', '--check')).toContain('accepts the store and all configuration');
    const failed = await its.trimast('upgrade', '--trial', '--backup-to', join(its.dir, 'cluster.json/backups'));
    expect([failed.code, failed.stderr]).toEqual([1, expect.stringContaining('because the backup failed')]);
    expect(await pids()).toEqual(before);

    const { stderr, code } = await its.trimast('upgrade', '--trial');
    expect([code, stderr]).toEqual([0, expect.stringMatching(/Backup verified: .*from-0\.2\.0\.backup/)]);
    await expect(its.kubectl('create -f -', newKind)).rejects.toThrow('trimast upgrade --finalize');
    await its.kubectl('create configmap during-trial');
    await release.run(its.dir, 'upgrade');
    expect((await its.trimast('status')).stderr).toMatch(/from 0\.2\.0 has been on trial.*trimast upgrade --finalize/s);
    expect(await its.kubectl('get configmap during-trial -o name')).toBe('configmap/during-trial\n');

    const again = await its.trimast('upgrade', '--no-backup');
    expect(again.stdout).toMatch(/^(\S+ restarted in [\d.]+ s\n)+Every member runs what is installed\.\n$/);
    expect(again.stderr).toContain('on trial');
    expect(readdirSync(join(its.dir, 'backups')).filter((name) => name.includes('before-upgrade'))).toHaveLength(1);

    // With only a kubeconfig, the masters restart themselves, as they do on separate hosts.
    const env = { ...process.env, XDG_STATE_HOME: join(its.dir, 'state') };
    const remote = await promisify(execFile)(launcher, ['upgrade', '--all', '--kubeconfig', its.kubeconfig], { env });
    expect(remote.stderr).toMatch(/Backup verified: .*\/state\/trimast\/backups\/.*on trial/s);
    await expect(its.kubectl('create -f -', newKind)).rejects.toThrow('trimast upgrade --finalize');
    await its.must('upgrade', '--finalize');
    await its.kubectl('create -f -', newKind);

    const finalized = await pids();
    await expect(release.run(its.dir, 'upgrade')).rejects.toThrow('cluster.json has version 2');
    expect(await pids()).toEqual(finalized);
  },
  400_000,
);
