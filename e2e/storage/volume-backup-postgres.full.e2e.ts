/**
 * Backs up PostgreSQL under load in the two ways that the manual describes. Its volume takes up most of an ext4 disk.
 * `TRIMAST_VOLUME_MIB` sets the size of the volume. The data's size and the longest commit during each backup are
 * printed.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { skipAnnotation } from '../../src/api/volume-backups/types.ts';
import { listProcesses, readProcessFile } from '../../src/lib/process/process-table.ts';
import { runTool } from '../../src/lib/process/run-tool.ts';
import { mountDisk } from '../../src/storage/local/testing/file-systems.ts';
import { Cluster, waitFor } from '../support/cluster.ts';
import { makePostgresImage, postgresFolder, postgresImage, postgresUser } from '../support/postgres/image.ts';

const volumeMib = Number(process.env.TRIMAST_VOLUME_MIB ?? 1024);
const diskMib = Math.round(volumeMib * 1.1) + 64;
/** Each row is 1 KiB. With their WAL, the rows take more than half of the volume. */
const rows = volumeMib * 420;
const timeoutMs = 600_000 + volumeMib * 300;
const postgres = postgresFolder();

const manual = readFileSync(new URL('../../docs/operate/backup-consistency.md', import.meta.url), 'utf8');
const recipe = {
  env: Object.fromEntries(
    [...manual.matchAll(/^ {2}- \{ name: (\w+), value: '?(.*?)'? \}$/gm)].map((found) => [found[1]!, found[2]!]),
  ),
  annotations: /^kubectl annotate pvc data (.*=live .*)$/m.exec(manual)![1]!,
  load: /^kubectl exec db-0 -- (pg_restore .*)$/m.exec(manual)![1]!.split(' '),
};

/**
 * A script that starts PostgreSQL. On first use it creates the empty database, as the official image does for
 * `POSTGRES_DB`.
 */
const start = `if [ ! -d "$PGDATA" ]; then
  initdb -U postgres -A trust --no-locale -E UTF8 --no-sync || exit 1
  echo 'create database shop' | postgres --single postgres || exit 1
fi
exec postgres -c unix_socket_directories=/tmp -c max_wal_size=${Math.round(volumeMib / 8)}MB`;
/**
 * Returns a transaction that moves money between two accounts and logs the transfer. The balances of a consistent
 * database sum to 0.
 */
const transfer = (n: number) =>
  `begin; update accounts set balance = balance + 7 where id = ${(n * 7919) % rows};
   update accounts set balance = balance - 7 where id = ${(n * 104_729) % rows};
   insert into log values (${n}); commit; select ${n};\n`;

describe.skipIf(!postgres)(`PostgreSQL on ${volumeMib} MiB of a disk of ${diskMib} MiB`, () => {
  let cluster: Cluster;
  let folder: string;
  const disks = () => [join(folder, 'small'), join(folder, 'second')] as const;
  /** A file that fills the second disk until the first restore needs the space. */
  const ballast = () => join(disks()[1], 'ballast');
  const backup = (...args: string[]) => cluster.must('volume', 'backup', ...args);
  const load = { committed: 0, longestMs: 0, stop: async () => undefined as unknown };

  async function inPod(pod: string, ...command: string[]): Promise<string> {
    const { code, stdout, stderr } = await cluster.tryKubectl(['exec', pod, '--', ...command]);
    if (code !== 0) throw new Error(`${command.join(' ')}: ${stderr}`);
    return stdout.trim();
  }
  const sql = (pod: string, text: string) => inPod(pod, 'psql', '-XqtA', '-U', 'postgres', '-d', 'shop', '-c', text);

  /** Starts a database pod that uses the claim of the same name. */
  async function startDatabase(name: string): Promise<void> {
    const container = {
      ...{ name: 'postgres', image: postgresImage, imagePullPolicy: 'Never', command: ['sh', '-c', start] },
      env: Object.entries({ PGHOST: '/tmp', ...recipe.env }).map(([name, value]) => ({ name, value })),
      volumeMounts: [{ name: 'data', mountPath: '/data' }],
    };
    const spec = {
      ...{ containers: [container], terminationGracePeriodSeconds: 1 },
      securityContext: { runAsUser: postgresUser, runAsGroup: postgresUser },
      volumes: [{ name: 'data', persistentVolumeClaim: { claimName: name } }],
    };
    await cluster.kubectl('apply -f -', JSON.stringify({ apiVersion: 'v1', kind: 'Pod', metadata: { name }, spec }));
    await waitFor(`database ${name}`, () => sql(name, 'select 1'), 400_000);
  }

  /**
   * Starts a background load that commits one transfer after another through the server's socket. Resolves after the
   * first few commits.
   */
  async function startLoad(): Promise<void> {
    const uid = await cluster.kubectl('get pod db -o jsonpath={.metadata.uid}');
    let pid: number | undefined;
    for (const one of await listProcesses())
      if (one.name === 'postgres' && (await readProcessFile(one.pid, 'mountinfo')).includes(uid)) pid = one.pid;
    const args = ['-XqtA', '-v', 'ON_ERROR_STOP=1', '-U', 'postgres', '-d', 'shop', '-h', `/proc/${pid}/root/tmp`];
    const psql = spawn(join(postgres!, 'bin/psql'), args, { stdio: ['pipe', 'pipe', 'inherit'] });
    let sentMs = 0;
    const send = () => {
      sentMs = performance.now();
      if (psql.stdin.writable) psql.stdin.write(transfer(load.committed + 1));
    };
    createInterface(psql.stdout).on('line', (line) => {
      load.committed = Number(line);
      load.longestMs = Math.max(load.longestMs, performance.now() - sentMs);
      setTimeout(send, 5);
    });
    const closed = once(psql, 'close');
    load.stop = () => {
      psql.stdin.end();
      return closed;
    };
    send();
    await waitFor('commits', async () => load.committed > 10);
  }

  /** Backs up under load, restores as the claim `copy`, and checks the database there. */
  async function backUpAndRestore(consistency: string, copy: string, prepare: () => Promise<unknown>): Promise<void> {
    const before = load.committed;
    load.longestMs = 0;
    await backup('create', 'db');
    console.log(`${consistency}: ${load.committed - before} commits, the longest in ${Math.round(load.longestMs)} ms`);
    const storedBytes = Number(await cluster.kubectl('get volumebackup db -o jsonpath={.status.bytes}'));
    const size = await sql('db', "select pg_size_pretty(pg_database_size('shop'))");
    console.log(`${consistency}: the database has ${size}, and the backup ${Math.round(storedBytes / 2 ** 20)} MiB`);
    expect(load.committed).toBeGreaterThan(before);
    expect(await cluster.kubectl('get volumebackup db -o jsonpath={.status.consistency}')).toBe(consistency);
    rmSync(ballast(), { force: true });
    const plan = () => cluster.trimast('volume', 'backup', 'restore', 'db', '--as', copy, '--dry-run');
    await waitFor('the room to be published', async () => /^CLAIM /m.test((await plan()).stdout), 200_000);
    await backup('restore', 'db', '--as', copy);
    await startDatabase(copy);
    await prepare();
    expect(await sql(copy, 'select count(*), sum(balance) from accounts')).toBe(`${rows}|0`);
    expect(await sql(copy, `select count(*) = max(n) and max(n) >= ${before} from log`)).toBe('t');
    await cluster.kubectl(`delete pod,pvc ${copy}`);
  }

  beforeAll(async () => {
    cluster = new Cluster();
    folder = mkdtempSync(join(tmpdir(), 'trimast-disks-'));
    const [small, second] = disks();
    await mountDisk(small, 'ext4', diskMib);
    await mountDisk(second, 'ext4', 2 * diskMib);
    const { bavail, bsize } = statfsSync(second);
    await runTool('fallocate', ['--length', String(bavail * bsize - 2 ** 24), ballast()]);
    writeFileSync(join(folder, 'agent.json'), JSON.stringify({ disks: disks() }));
    await cluster.up('--masters', '1', '--workers', '1', '--agent-config', join(folder, 'agent.json'));
    const more = [
      '/bin/mkdir',
      '/bin/mv',
      ...['psql', 'pg_dump', 'pg_restore'].map((name) => join(postgres!, 'bin', name)),
    ];
    await cluster.must('image', 'load', makePostgresImage(postgres!, cluster.dir, more));
    const spec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: `${volumeMib}Mi` } } };
    const claim = { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name: 'db' }, spec };
    await cluster.kubectl('apply -f -', JSON.stringify(claim));
    await startDatabase('db');
    await sql(
      'db',
      `create table log (n int primary key);
       create table accounts as select id, 0 as balance, repeat(md5(id::text), 30) as note from generate_series(0, ${rows - 1}) id;
       alter table accounts add primary key (id)`,
    );
    mkdirSync(join(cluster.dir, 'place'));
    await backup('enable', '--to', join(cluster.dir, 'place'));
    await startLoad();
  }, timeoutMs);

  afterAll(async () => {
    await load.stop();
    await cluster.destroy();
    for (const disk of disks()) await runTool('umount', [disk]);
    rmSync(folder, { recursive: true });
  }, 300_000);

  test('a backup fails with advice and an event when the disk has no space for a snapshot', async () => {
    const { stdout, stderr } = await cluster.trimast('volume', 'backup', 'create', 'db');
    expect(stdout + stderr).toMatch(/no room for a snapshot.*consistency=live/s);
    await waitFor('the warning', async () => (await cluster.kubectl('get events')).includes('NoRoomForSnapshot'));
  });

  test(
    'a dump written by a hook is backed up without a snapshot, and can be restored',
    async () => {
      await cluster.kubectl(`annotate pvc db ${recipe.annotations}`);
      const restoreDump = async () => {
        expect(await cluster.kubectl('get pvc loaded -o jsonpath={.metadata.annotations}')).toContain(skipAnnotation);
        await inPod('loaded', ...recipe.load);
      };
      await backUpAndRestore('live', 'loaded', restoreDump);
    },
    timeoutMs,
  );

  test(
    "a snapshot is stored on a second disk when the volume's own disk has no space",
    async () => {
      await cluster.kubectl('annotate pvc db backup.trimast.io/consistency- backup.trimast.io/live-directory-');
      await backUpAndRestore('snapshot', 'recovered', async () => undefined);
    },
    timeoutMs,
  );
});
