/**
 * A release's fixture of stored data. `data.tar.gz` holds the files of a cluster whose master was killed, and
 * `data.json` what the release's own code read from them. The only key in it encrypts the test's Secret.
 */
import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Pod } from '../../src/api/generated/types/core-v1.ts';
import { waitFor } from '../support/cluster.ts';
import { writeImageArchive } from '../support/image-archive.ts';
import { Session, type Target } from './session.ts';

const run = promisify(execFile);
/** The content of the Secret `default/kept`, of a file in the volume, and of the pod's log. */
export const keptText = 'open sesame';
export const volumeBackupPassword = 'fixture';

export function dataFile(commit: string, extension: 'tar.gz' | 'json'): string {
  return join(import.meta.dirname, 'testdata', commit, `data.${extension}`);
}

/** Returns a new directory with the fixture's files. */
export async function unpackData(commit: string): Promise<string> {
  const dir = mkdtempSync(join(tmpdir(), 'trimast-stored-'));
  await run('tar', ['-xzf', dataFile(commit, 'tar.gz'), '--no-same-owner', '-C', dir]);
  return dir;
}

export async function describeState(root: string, dir: string): Promise<string> {
  return (await run(process.execPath, [join(import.meta.dirname, 'programs/describe-state.ts'), root, dir])).stdout;
}

/** Fills the target's running cluster, kills its master, and writes the fixture. */
export async function recordData(target: Target): Promise<void> {
  const { commit, dir, root } = target;
  const session = new Session(target, 'data');
  try {
    await fill(session);
    await session.prepare(`backup create --to ${join(dir, 'state-backup')}`);
    await session.prepare('stop worker-1');
    await session.prepare('kill master-1');
  } finally {
    session.close();
  }
  const parts = ['cluster.json', 'config', 'pki/service-account.key', 'state-backup', 'data/master-1', 'data/worker-1'];
  if (session.since('21eb6bf')) parts.push('volume-backups');
  // Pods' directories hold mounts and tokens, and the others hold logs, caches and reserved space.
  const excluded = ['pods', 'LOG', 'LOG.old.*', 'cache', '*reserve*', '*.sock'];
  const flags = ['--sparse', '--one-file-system', ...excluded.map((pattern) => `--exclude=${pattern}`)];
  // The volume is still mounted, and tar fails if the kernel writes to its image meanwhile.
  await waitFor('an archive', () => run('tar', ['-czf', dataFile(commit, 'tar.gz'), ...flags, '-C', dir, ...parts]));
  const copy = await unpackData(commit);
  writeFileSync(dataFile(commit, 'json'), await describeState(root, copy));
  rmSync(copy, { recursive: true });
}

async function fill(session: Session): Promise<void> {
  const namespace = '/api/v1/namespaces/default';
  const hasVolumes = session.since('8b724f9');
  await session.send('POST', `${namespace}/secrets`, { metadata: { name: 'kept' }, stringData: { word: keptText } });
  if (hasVolumes) {
    await session.send('POST', `${namespace}/persistentvolumeclaims`, {
      metadata: { name: 'data' },
      spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '16Mi' } } },
    });
    await session.send('POST', '/apis/logs.trimast.io/v1/namespaces/kube-system/logpipelines', {
      apiVersion: 'logs.trimast.io/v1',
      kind: 'LogPipeline',
      metadata: { name: 'all' },
      spec: { output: { type: 'file', path: join(session.work, 'collected.ndjson') } },
    });
  }
  const main = {
    name: 'main',
    image: 'trimast.local/busybox',
    imagePullPolicy: 'IfNotPresent',
    command: ['sh', '-c', `echo ${keptText} | tee /data/file; sync /data/file; touch /ready; exec sleep 100000`],
    readinessProbe: { exec: { command: ['test', '-e', '/ready'] }, periodSeconds: 1 },
    volumeMounts: [{ name: 'data', mountPath: '/data' }],
  };
  const source = hasVolumes ? { persistentVolumeClaim: { claimName: 'data' } } : { emptyDir: {} };
  const spec = { containers: [main], volumes: [{ name: 'data', ...source }], terminationGracePeriodSeconds: 0 };
  await session.until(`${namespace}/serviceaccounts/default`, Boolean);
  await session.send('POST', `${namespace}/pods`, { metadata: { name: 'app' }, spec });
  await session.until<Pod>(`${namespace}/pods/app`, ({ status }) => status?.containerStatuses?.[0]?.ready);
  if (!hasVolumes) return;
  await session.prepare('volume snapshot data --name first');
  await pushImage(session);
  const agentData = join(session.target.dir, 'data/worker-1');
  await waitFor('a log position', async () =>
    readFileSync(findFile(agentData, 'positions.jsonl'), 'utf8').includes('kube-system/all'),
  );
  if (!session.since('21eb6bf')) return;
  await session.prepare('config set backup.keep=9');
  await session.prepare('user add ada --role view --file ada.kubeconfig');
  const place = join(session.target.dir, 'volume-backups');
  mkdirSync(place);
  session.write('password', volumeBackupPassword);
  await session.prepare(`volume backup enable --to ${place} --password-file password`);
  await session.prepare('volume backup create data');
}

/** Pushes an image whose only file is a line of text, to keep the fixture small. */
async function pushImage(session: Session): Promise<void> {
  const [archive, scratch, file] = ['image.tar', 'scratch', 'file'].map((name) => join(session.work, name));
  mkdirSync(scratch!);
  session.write('file', keptText);
  await writeImageArchive(archive!, scratch!, { programs: { '/app': file! } }, [
    { reference: 'app:1', entrypoint: '/app' },
  ]);
  await session.prepare(`image push ${archive} default/app:1`);
}

export function findFile(dir: string, name: string): string {
  const found = readdirSync(dir, { recursive: true, encoding: 'utf8' }).find((path) => path.endsWith(name));
  if (found === undefined) throw new Error(`there is no ${name} below ${dir}`);
  return join(dir, found);
}
