/**
 * Runs several client libraries in one cluster through one kill of the leader. Each program writes and watches
 * continuously. Every acknowledged write must be observed, every client's final view must match its writes, and two
 * candidates must never lead at once.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Cluster, waitFor } from '../support/cluster.ts';
import { ClientProgram, type Result } from './clients/program.ts';
import { buildGoPrograms, findGo, installPythonClient, type Tool } from './clients/tools.ts';

const cluster = new Cluster();
const scratch = mkdtempSync(join(tmpdir(), 'trimast-clients-'));
const go = findGo();
const goPrograms: Tool = 'file' in go ? buildGoPrograms(go.file, join(scratch, 'bin')) : go;
const python = installPythonClient(join(scratch, 'venv'));
const clients = join(import.meta.dirname, 'clients');
const programs = new Map<string, ClientProgram>();
const results = new Map<string, Result>();

const commands: Record<string, [string, ...string[]] | undefined> = {
  'client-node': [process.execPath, join(clients, 'watch-informer.ts')],
  python: 'file' in python ? [python.file, join(clients, 'watch_dynamic.py')] : undefined,
  'client-go': 'file' in goPrograms ? [join(goPrograms.file, 'informer')] : undefined,
  operator: 'file' in goPrograms ? [join(goPrograms.file, 'operator')] : undefined,
};

beforeAll(async () => {
  await cluster.up('--masters', '3', '--workers', '0');
  await cluster.kubectl(`apply -f ${join(clients, 'go/lamps.yaml')}`);
  await cluster.kubectl('wait --for=condition=Established crd/lamps.clients.example.com');
  for (const [name, command] of Object.entries(commands)) {
    if (!command) continue;
    await cluster.kubectl(`create namespace ${name}`);
    const env = { KUBECONFIG: cluster.kubeconfig, SESSION_NAMESPACE: name };
    programs.set(name, new ClientProgram(command, env));
  }
  await Promise.all([...programs.values()].map((program) => program.ready));
  const before = await cluster.leader();
  await cluster.must('kill', before.name);
  await waitFor('another leader', async () => (await cluster.leader()).name !== before.name);
  await cluster.kubectl('create configmap after-the-kill');
  // Restarts the killed master, so that the programs are also tested after the cluster is back at three masters.
  await cluster.must('start', before.name);
  await waitFor('a master that serves again', async () => {
    const { members } = await cluster.status();
    return members.find(({ name }) => name === before.name)?.pid !== undefined;
  });
  await Promise.all([...programs].map(async ([name, program]) => results.set(name, await program.finish())));
});

afterAll(async () => {
  for (const program of programs.values()) program.stop();
  await cluster.destroy();
  rmSync(scratch, { recursive: true, force: true });
});

const why = (tool: Tool) => ('missing' in tool ? ` (skipped: ${tool.missing})` : '');
/** The minimum number of acknowledged writes. Fewer would mean that a program barely ran. */
const fewest = 30;

test('@kubernetes/client-node: an informer sees every write that was acknowledged', () => {
  const result = results.get('client-node');
  expect(result).toMatchObject({ same: true, missed: [] });
  expect(result!.acknowledged).toBeGreaterThan(fewest);
  expect(result!.renewed).toBeGreaterThan(0);
});

test.skipIf('missing' in python)(`Python: a watch that is resumed sees every event${why(python)}`, () => {
  const result = results.get('python');
  expect(result).toMatchObject({
    same: true,
    missed: [],
    types: ['ADDED', 'DELETED', 'MODIFIED'],
    custom: ['green', 'red'],
  });
  expect(result!.acknowledged).toBeGreaterThan(fewest);
});

test.skipIf('missing' in goPrograms)(
  `client-go: informers see every acknowledged write, and two candidates never lead at once${why(goPrograms)}`,
  () => {
    const result = results.get('client-go');
    expect(result).toMatchObject({ same: true, missed: [], twoLeaders: false });
    expect(result!.acknowledged).toBeGreaterThan(fewest);
  },
);

test.skipIf('missing' in goPrograms)(
  `controller-runtime: an operator survives the leader kill and reconciles its objects to the expected state${why(goPrograms)}`,
  () => {
    const result = results.get('operator');
    expect(result).toMatchObject({ same: true, stillRunning: true });
    expect(result!.acknowledged).toBeGreaterThan(fewest);
  },
);
