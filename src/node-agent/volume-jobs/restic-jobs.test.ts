/** The jobs against real restic: the installed one, and $TRIMAST_NEW_RESTIC. Tests that mount need root. */
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { createCipheriv } from 'node:crypto';
import { once } from 'node:events';
import { chmodSync, mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { damageListName } from '../../api/volume-backups/types.ts';
import { readRestorable, readSnapshots } from '../../backup/volumes/catalog.ts';
import { readClaimObjects } from '../../backup/volumes/records.ts';
import { resticMinor } from '../../backup/volumes/restic.ts';
import { inodeCount } from '../../storage/local/file-system.ts';
import { maintain } from './maintain-job.ts';
import { restore, restoreImage, verify } from './restore-job.ts';
import { production, TestRepository } from './testing/test-repository.ts';

vi.mock('../../backup/volumes/catalog.ts', { spy: true });

const programs = ['restic', process.env.TRIMAST_NEW_RESTIC].filter((one) => one !== undefined);
const isRoot = process.getuid?.() === 0;
const rehearsal = 'production#9/0a0b0c0d';
const keep = { last: 1 };
const mib = 2 ** 20;

/** Returns incompressible bytes that depend only on the seed. */
const noise = (seed: number, bytes: number) =>
  createCipheriv('aes-128-ctr', Buffer.alloc(16, seed), Buffer.alloc(16)).update(Buffer.alloc(bytes));

function damageByte(file: string): void {
  const content = readFileSync(file);
  content[Math.floor(content.length / 4)]! ^= 1;
  rmSync(file);
  writeFileSync(file, content);
}

describe.each(programs.map((program, index) => ({ program, name: index === 0 ? 'installed' : 'new' })))(
  '$name restic',
  ({ program }) => {
    let repo: TestRepository;
    beforeEach(({ skip }) => {
      repo = new TestRepository();
      if (spawnSync(program, ['version']).status !== 0) skip('restic is not installed');
      if (program !== 'restic') vi.stubEnv('PATH', `${dirname(program)}:${process.env.PATH}`);
      repo.write('file', 'good');
    });
    afterEach(() => {
      vi.unstubAllEnvs();
      repo.remove();
    });

    async function restored(allowDamaged = false) {
      const [stored] = (await repo.catalog()).backups;
      const [image, folder] = [join(repo.dir, 'image'), join(repo.dir, 'other-node')];
      rmSync(image, { force: true });
      const target = { repository: repo.repository, bytes: stored!.bytes, allowDamaged };
      await restoreImage(stored!, target, image, { ...repo.context, folder });
      return {
        image,
        read: (name: string) => execFileSync('debugfs', ['-R', `cat ${name}`, image], { stdio: 'pipe' }),
      };
    }

    test('partial and inconsistent snapshots do not count as backups, expire no others, and are removed', async () => {
      await repo.create().maintain();
      const objects = { claim: { metadata: { labels: { app: 'wiki' } } } };
      const good = await repo.backUp({ objects });
      repo.write('file', 'later');
      await expect(repo.backUp({}, {}, () => Promise.reject(new Error('thawed early')))).rejects.toThrow('thawed');
      mkdirSync(join(repo.volume, 'unreadable'), { mode: 0 });
      for (const consistency of ['snapshot', 'live'] as const)
        await expect(repo.backUp({}, { consistency })).rejects.toThrow('could not be read');
      chmodSync(join(repo.volume, 'unreadable'), 0o700);
      const { backups, failed } = await repo.catalog();
      expect(failed).toHaveLength(3);
      expect(backups).toMatchObject([{ record: { cluster: production, counter: 1, dataBytes: 4, inodes: 100 } }]);
      expect(await readClaimObjects(backups[0]!.record!, repo.options)).toEqual(objects);
      await repo.maintain({ keep });
      expect(await repo.backupIds()).toEqual([good.snapshot]);
      expect(repo.files('snapshots')).toHaveLength(3);
      expect(String(repo.restoredFile('file'))).toBe('good');
    });

    test('a restore rehearsal or a second cluster changes nothing until it takes over, which stops the former owner', async () => {
      await repo.create().maintain();
      for (const _ of [1, 2]) await repo.backUp();
      const [files, ids] = [repo.files(), await repo.backupIds()];
      const everything = { keep, prune: true, check: 0, claims: ['uid-a'], wasWriting: true };
      for (const cluster of [rehearsal, 'staging#1']) {
        expect(await repo.maintain({ ...everything, cluster })).toMatchObject({ owner: production });
        await expect(repo.backUp({ cluster })).rejects.toThrow('take-over');
      }
      // An outdated leader names no cluster.
      await maintain({ repository: repo.repository, mayCreate: false, keep, prune: true }, repo.context);
      expect([repo.files(), repo.freezes]).toEqual([files, 2]);
      const takeOver = () => repo.maintain({ cluster: rehearsal, takeOver: true, keep });
      await expect(repo.backUp({}, {}, takeOver)).rejects.toThrow('only reads');
      expect(await repo.maintain({ keep })).toMatchObject({ owner: rehearsal });
      expect(await repo.backupIds()).toEqual(ids);
    });

    test('backups without completion records are unverified, restorable, and expire only once verified ones replace them', async () => {
      repo.create({ withBackups: true });
      const old = ['1298a50e', '30c436b4'];
      expect(await repo.maintain({ cluster: rehearsal, wasWriting: true, claims: ['uid-a'] })).toMatchObject({
        owner: '',
      });
      expect(await repo.maintain({ cluster: 'staging#1', claims: ['other'] })).toMatchObject({ owner: '' });
      expect(await repo.maintain({ keep, claims: ['uid-a'] })).toMatchObject({ owner: production });
      expect((await repo.catalog()).backups.map(({ id, record }) => record ?? id.slice(0, 8))).toEqual(old);
      expect(String(isRoot ? (await restored()).read('file') : repo.restoredFile('file'))).toBe('day 2\n');
      const { snapshot } = await repo.backUp();
      await repo.maintain({ keep: { last: 2 } });
      expect(await repo.backupIds()).toEqual([snapshot, ...old]);
      await repo.maintain({ keep });
      expect(await repo.backupIds()).toEqual([snapshot]);
    });

    test("a dead process's lock is removed, and a live one is reported before the volume is frozen", async () => {
      await repo.create().maintain();
      const env = { ...process.env, ...repo.repository.env, RESTIC_REPOSITORY: repo.repository.url };
      // This command takes an exclusive lock and then waits for the new password.
      execFileSync('mkfifo', [join(repo.dir, 'never')]);
      const holder = spawn('restic', ['--no-cache', 'key', 'passwd', '--new-password-file', join(repo.dir, 'never')], {
        env,
      });
      const ended = once(holder, 'close');
      try {
        await expect.poll(() => repo.files('locks').filter((file) => !file.includes('-tmp-'))).toHaveLength(1);
        await expect(repo.backUp()).rejects.toThrow(/already locked.*restic unlock --remove-all/);
        expect(repo.freezes).toBe(0);
        expect((await repo.maintain({ check: 0 })).problem).toContain('already locked');
      } finally {
        holder.kill('SIGKILL');
        await ended;
      }
      await repo.backUp();
      expect([repo.freezes, repo.files('locks')]).toEqual([1, []]);
    });

    test('one damaged byte is found and stops expiry; the undamaged files can be restored, and a repair fixes the backup', async () => {
      await repo.create().maintain();
      const seeds = [1, 2, 3, 4, 5];
      for (const seed of seeds) repo.write(`f${seed}`, noise(seed, 100_000));
      for (const _ of [1, 2]) await repo.backUp();
      expect(await repo.maintain({ check: 0 })).toMatchObject({ damage: '' });
      const [pack] = repo.files('data').sort((a, b) => statSync(b).size - statSync(a).size);
      damageByte(pack!);
      const { damage } = await repo.maintain({ check: 0, keep, prune: true });
      expect(damage).toContain(basename(pack!).slice(0, 8));
      expect(await repo.backupIds()).toHaveLength(2);
      if (isRoot) {
        await expect(restored()).rejects.toThrow('--allow-damaged');
        const { read } = await restored(true);
        const lost = seeds.filter((seed) => !read(`f${seed}`).equals(noise(seed, 100_000)));
        expect(lost).toHaveLength(1);
        expect(String(read(damageListName))).toContain(`/f${lost[0]}`);
      }
      // Follows the repair steps in the manual.
      if ((await resticMinor(repo.options)) >= 17) {
        execFileSync('sh', ['-ec', 'restic --no-cache repair packs "$0"', basename(pack!)], {
          ...{ cwd: repo.dir, stdio: 'pipe' },
          env: { ...process.env, ...repo.repository.env, RESTIC_REPOSITORY: repo.repository.url },
        });
      } else {
        rmSync(pack!);
        repo.restic('rebuild-index');
      }
      await repo.backUp({ rereadAll: true });
      expect(await repo.maintain({ check: 'all', keep, prune: true })).toMatchObject({ damage: '', isPruned: true });
      for (const seed of seeds) expect(repo.restoredFile(`f${seed}`).equals(noise(seed, 100_000))).toBe(true);
    });

    const snapshotFile = (id: string) => repo.files('snapshots').find((file) => basename(file).startsWith(id))!;
    const nodeWith = (roomBytes: number, folder = repo.context.folder) => {
      const add = (_: object, fill: (image: string) => Promise<void>) => fill(join(repo.dir, 'image'));
      return { ...repo.context, folder, disks: { roomBytes: async () => roomBytes, add } } as never;
    };

    test('a backup whose data has vanished is reported as damage, and nothing is pruned until its record is forgotten', async () => {
      await repo.create().maintain();
      const { snapshot } = await repo.backUp({ source: { directory: 'a,b' } }, { consistency: 'live' });
      const { record } = (await repo.catalog()).backups[0]!;
      expect(record?.directory).toBe('a,b');
      rmSync(snapshotFile(snapshot));
      const files = repo.files();
      const claims = ['uid-a'];
      const report = await repo.maintain({ keep, prune: true, claims });
      expect(report).toMatchObject({ lostSnapshots: [snapshot], damage: expect.stringContaining('shop/a') });
      expect(report.damage).toContain(record!.id.slice(0, 8));
      expect((await repo.maintain({ check: 'all', keep, prune: true, claims })).damage).toBe(report.damage);
      expect(repo.files()).toEqual(files);
      expect(repo.restic('snapshots', '--tag', 'uid=uid-a')).toContain(record!.id.slice(0, 8));
      repo.restic('recover');
      expect(repo.restic('ls', '--tag', 'recovered', 'latest')).toContain('/volume/file');
      repo.restic('forget', record!.id);
      const repaired = await repo.maintain({ check: 'all', keep, prune: true, claims });
      expect(repaired).toMatchObject({ damage: '', isPruned: true });
    });

    test('a backup whose ID changed because it was tagged is not reported as vanished', async () => {
      await repo.create().maintain();
      const { snapshot } = await repo.backUp();
      for (const tag of ['one', 'two']) repo.restic('tag', '--add', tag, '--host', 'shop/a');
      expect((await repo.catalog()).backups[0]!.id).not.toContain(snapshot);
      const report = await repo.maintain({ check: 'all', keep, prune: true, claims: ['uid-a'], expected: [snapshot] });
      expect(report).toMatchObject({ damage: '', isPruned: true });
    });

    test('a deleted claim\'s backup that was removed with "restic forget" is reported, and does not block the prune', async () => {
      await repo.create().maintain();
      const { snapshot } = await repo.backUp();
      repo.restic('forget', snapshot);
      const report = await repo.maintain({ keep, prune: true });
      expect(report).toMatchObject({ damage: undefined, isPruned: true, removed: expect.stringContaining(snapshot) });
      expect((await repo.catalog()).orphans).toHaveLength(1);
    });

    test('a check does not report a healthy repository if the listing after it fails', async () => {
      await repo.create().maintain();
      const listing = vi.mocked(readSnapshots);
      listing
        .mockResolvedValueOnce(await listing.mock.results.at(-1)!.value)
        .mockRejectedValueOnce(new Error('timeout'));
      const { damage, problem } = await repo.maintain({ check: 'all' });
      expect({ damage, problem }).toEqual({ damage: undefined, problem: 'timeout' });
    });

    test('an expected backup is reported as damage if its completion record, or both record and data, are gone', async () => {
      await repo.create().maintain();
      const { snapshot } = await repo.backUp();
      const order = { keep, prune: true, claims: ['uid-a'], expected: [snapshot] };
      expect((await repo.maintain({ ...order, prune: false })).damage).toBeUndefined();
      const lost = {
        lostSnapshots: [snapshot],
        missingSnapshots: [snapshot],
        damage: expect.stringContaining(snapshot),
      };
      for (const id of [(await repo.catalog()).backups[0]!.record!.id, snapshot]) {
        rmSync(snapshotFile(id));
        const files = repo.files();
        expect(await repo.maintain(order)).toMatchObject(lost);
        expect(repo.files()).toEqual(files);
      }
    });

    test('a damaged completion record is reported, and its backup can be restored only with allowDamaged', async ({
      skip,
    }) => {
      if (!isRoot) skip();
      const { snapshot } = await repo.create().backUp();
      const { record, bytes } = (await repo.catalog()).backups[0]!;
      damageByte(snapshotFile(record!.id));
      const folder = join(repo.dir, 'other-node');
      const { warnings } = await readRestorable({ ...repo.options, folder });
      expect(warnings.join()).toContain(record!.id.slice(0, 8));
      const trial = verify({ repository: repo.repository, claimUid: 'uid-a' }, nodeWith(0));
      await expect(trial).rejects.toThrow('cannot be read');
      const target = { volumeId: 'v', name: 'pv', namespace: 'shop', claim: 'a', isBlock: false };
      const job = { ...target, repository: repo.repository, snapshot, bytes };
      await expect(restore(job, nodeWith(bytes, folder))).rejects.toThrow('--allow-damaged');
      await restore({ ...job, allowDamaged: true }, nodeWith(bytes, folder));
      expect(String(execFileSync('debugfs', ['-R', 'cat file', join(repo.dir, 'image')], { stdio: 'pipe' }))).toBe(
        'good',
      );
    });

    test("a damaged index fails a trial restore despite the node's cache, and the error names the repair command", async () => {
      await repo.create().backUp();
      for (const file of repo.files('index')) damageByte(file);
      const trial = (roomBytes: number) =>
        verify({ repository: repo.repository, claimUid: 'uid-a' }, nodeWith(roomBytes));
      for (const roomBytes of isRoot ? [0, 2 ** 40] : [0])
        await expect(trial(roomBytes)).rejects.toThrow('restic repair index');
      repo.restic('rebuild-index');
      expect((await trial(0)).summary).toContain('read all data');
    });

    test.runIf(isRoot)('a completely full repository is pruned, and backups resume', async () => {
      execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=24m', 'none', repo.place]);
      try {
        await repo.create().maintain();
        for (const seed of [1, 2, 3]) {
          repo.write('file', noise(seed, 5 * mib));
          await repo.backUp();
        }
        expect(() => writeFileSync(join(repo.place, 'filler'), Buffer.alloc(24 * mib))).toThrow('ENOSPC');
        repo.write('file', noise(4, 5 * mib));
        await expect(repo.backUp()).rejects.toThrow('no space left');
        expect(repo.freezes).toBe(3);
        expect(await repo.maintain({ check: 0, keep, prune: true })).toMatchObject({ damage: '', isPruned: true });
        await repo.backUp();
        expect(await repo.backupIds()).toHaveLength(2);
      } finally {
        execFileSync('umount', [repo.place]);
      }
    });

    test.runIf(isRoot)('a restored volume has at least as many inodes as the one that was backed up', async () => {
      await repo.create().backUp({}, { inodes: 40_000 });
      expect(await inodeCount((await restored()).image)).toBeGreaterThanOrEqual(40_000);
    });
  },
);
