import { expect, onTestFinished, test, vi } from 'vitest';
import { backupWarning } from '../backup/health.ts';
import { BackupError, type BackupTarget } from '../backup/index.ts';
import type { Clock } from '../lib/clock.ts';
import { silentLogger } from '../lib/logger.ts';
import { startBackupLoop } from './backup-loop.ts';
import { laterEpoch, laterRevision } from './offline/later-than-all.ts';

const hourMs = 3_600_000;
const keep = 3;

/**
 * Simulates clusters with the same ID that run the real backup loop every 6 hours against one in-memory destination.
 */
function createWorld() {
  vi.useFakeTimers({ toFake: ['Date'], now: Date.UTC(2027, 0, 1) });
  const files = new Map<string, { readonly writer: Cluster; readonly content: Uint8Array[] }>();
  const removed: { readonly by: Cluster; readonly writer: Cluster | undefined }[] = [];
  const damage = (name: string) => void files.get(name)!.content.unshift(Buffer.from('garbage'));
  onTestFinished(() => void vi.useRealTimers());

  class Cluster {
    revision: number;
    written = 0;
    readError: Error | undefined;
    damagesWrites = false;
    readonly epoch: number;

    constructor(isRestored: boolean) {
      this.epoch = isRestored ? laterEpoch(Date.now()) : 1;
      this.revision = isRestored ? laterRevision(Date.now()) : 1;
    }

    get names(): string[] {
      return [...files].flatMap(([name, { writer }]) => (writer === this ? name : []));
    }

    /** Runs one round as a new leader, which knows only the contents of the destination. */
    async lead() {
      const target: BackupTarget = {
        description: 'the place',
        list: async () => [...files.keys()].sort().map((name) => ({ name, bytes: 1 })),
        write: async (name, content) => {
          files.set(name, { writer: this, content: await Array.fromAsync(content) });
          if (this.damagesWrites) damage(name);
          this.written++;
        },
        read: async (name) => {
          if (this.readError) throw this.readError;
          return ReadableStream.from(files.get(name)!.content);
        },
        remove: async (name) => {
          removed.push({ by: this, writer: files.get(name)?.writer });
          files.delete(name);
        },
      };
      const { promise: hasEnded, resolve } = Promise.withResolvers<void>();
      const setTimer = () => {
        resolve();
        return () => undefined;
      };
      const clock = { nowMs: () => Date.now(), setTimer } as unknown as Clock;
      const store = { linearizable: async () => 0, stateHash: () => ({ revision: this.revision, appliedIndex: 1 }) };
      const identity = { clusterId: 'c1', epoch: this.epoch };
      const source = { store: store as never, takeSnapshot: () => [Buffer.from('state')], identity };
      const stop = new AbortController();
      const options = { schedule: '6h', keep, keepManual: true, compression: 'none' as const };
      const status = startBackupLoop(stop, { ...options, target, source, clock, logger: silentLogger });
      await hasEnded;
      stop.abort();
      return status;
    }
  }
  const pass = (hours: number) => vi.setSystemTime(Date.now() + hours * hourMs);
  return { Cluster, removed, pass, damage };
}

test.each([1, 2, 3, 4, 5, 6])(
  "seed %i: copies of a cluster neither delay nor expire each other's backups",
  async (seed) => {
    const { Cluster, removed, pass } = createWorld();
    let state = seed;
    const random = (below: number) => {
      state = (state * 48_271) % 2_147_483_647;
      return state % below;
    };
    const all = [new Cluster(false)];
    let running = [...all];
    for (let step = 0; step < 120; step++) {
      pass(1 + random(4));
      if (random(12) === 0) {
        all.push(new Cluster(true));
        running.push(all.at(-1)!);
      }
      if (running.length > 1 && random(15) === 0) running = running.toSpliced(random(running.length), 1);
      for (const cluster of running) {
        cluster.revision += random(1000);
        const { problem, lastAt } = await cluster.lead();
        expect(problem).toBeUndefined();
        expect(cluster.names.at(-1)).toContain(lastAt!.replace(/[-:]|\.\d+/g, ''));
        expect(Date.now() - Date.parse(lastAt!)).toBeLessThan(6 * hourMs);
      }
      for (const { names, written } of all) expect(names).toHaveLength(Math.min(keep, written));
    }
    expect([all.length > 2, removed.length > 20]).toEqual([true, true]);
    expect(removed.filter(({ by, writer }) => by !== writer)).toEqual([]);
  },
);

test('status warns of a copy that writes to the same destination, but not of the cluster that a restore replaced', async () => {
  const { Cluster, pass } = createWorld();
  const warningOf = async (cluster: InstanceType<typeof Cluster>) => backupWarning(await cluster.lead(), Date.now());
  const original = new Cluster(false);
  expect(await warningOf(original)).toBeUndefined();
  pass(1);
  const copy = new Cluster(true);
  expect([await warningOf(copy), copy.written]).toEqual([undefined, 1]);
  pass(5);
  expect(await warningOf(original)).toContain(copy.names[0]);
  expect(await warningOf(copy)).toContain(original.names[1]);
});

test('a cluster without read permission still expires its own backups, but expires none if reads fail for another reason', async () => {
  const { Cluster, pass } = createWorld();
  const both = [new Cluster(false), new Cluster(true)];
  const rounds = async (readError: Error) => {
    for (let round = 0; round < 5; round++)
      for (const cluster of both) {
        pass(3);
        await Object.assign(cluster, { readError }).lead();
      }
    return both.map(({ names }) => names.length);
  };
  expect(await rounds(Object.assign(new Error('permission denied'), { code: 'EACCES' }))).toEqual([keep, keep]);
  expect(await rounds(new BackupError('unavailable', 'no response'))).toEqual([keep + 5, keep + 5]);
  expect(backupWarning(await both[0]!.lead(), Date.now())).toContain('cannot be read');
});

test('a damaged backup is reported and replaced, and expires only once enough newer backups are intact', async () => {
  const { Cluster, pass, damage } = createWorld();
  const cluster = new Cluster(false);
  const after = (hours: number) => {
    pass(hours);
    return cluster.lead();
  };
  for (const hours of [0, 6, 6]) await after(hours);
  const [, second, third] = cluster.names;
  damage(third!);
  expect(backupWarning(await after(0.1), Date.now())).toMatch(new RegExp(`${third}.* is damaged`));
  expect([cluster.written, cluster.names.length]).toEqual([4, 4]);
  await after(6);
  expect(cluster.names.slice(0, 2)).toEqual([second, third]);
  expect(backupWarning(await after(6), Date.now())).toBeUndefined();
  expect(cluster.names).toHaveLength(keep);
});

test('if the destination damages every new backup, the intact ones are kept and retries back off', async () => {
  const { Cluster, pass, removed } = createWorld();
  const cluster = new Cluster(false);
  const { lastAt } = await cluster.lead();
  cluster.damagesWrites = true;
  const writtenInDay = async () => {
    const before = cluster.written;
    for (let round = 0; round < 96; round++) {
      pass(0.25);
      expect((await cluster.lead()).lastAt?.slice(0, 19)).toBe(lastAt!.slice(0, 19));
    }
    return cluster.written - before;
  };
  expect(await writtenInDay()).toBeLessThan(15);
  expect(await writtenInDay()).toBe(4);
  expect(removed).toEqual([]);
});

test('a damaged newest backup is reported as a problem until an intact one follows', async () => {
  const { Cluster, pass } = createWorld();
  const cluster = new Cluster(false);
  expect((await cluster.lead()).problem).toBeUndefined();
  cluster.damagesWrites = true;
  pass(6);
  expect((await cluster.lead()).problem).toContain('is damaged');
  cluster.damagesWrites = false;
  pass(1);
  expect((await cluster.lead()).problem).toBeUndefined();
});

test('without read permission, backups whose revisions indicate several epochs cause a warning', async () => {
  const { Cluster, pass } = createWorld();
  const original = new Cluster(false);
  original.readError = Object.assign(new Error('denied'), { code: 'EACCES' });
  await original.lead();
  expect((await original.lead()).warning).toBeUndefined();
  pass(1);
  await new Cluster(true).lead();
  expect((await original.lead()).warning).toContain('several epochs');
});
