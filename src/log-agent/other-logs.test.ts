/**
 * Tests the logs that do not come from containers: node files, the journal, and events submitted by other components.
 */
import { appendFileSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { LogPipeline } from '../api/log-pipelines/types.ts';
import { systemClock } from '../lib/clock.ts';
import { Positions } from './files/positions.ts';
import { LogAgent } from './log-agent.ts';
import type { LogRecord } from './record.ts';
import { JournalReader } from './sources/journal.ts';
import { MemoryOutput } from './testing/memory-output.ts';

const logger = { info() {}, warn() {}, error() {}, debug() {}, child: () => logger } as never;
const created = new Date(Date.now() - 1_000).toISOString();
let folder: string;
let file: string;
let agent: LogAgent | undefined;
let outputs: Map<string, MemoryOutput>;

const pipeline = (spec: Partial<LogPipeline['spec']>, namespace = 'kube-system'): LogPipeline => ({
  metadata: { name: 'all', namespace, uid: namespace, creationTimestamp: created },
  spec: { output: { type: 'memory' }, ...spec },
});

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'logs-'));
  file = join(folder, 'syslog');
  outputs = new Map();
});

afterEach(async () => {
  await agent?.stop();
  agent = undefined;
  rmSync(folder, { recursive: true, force: true });
});

async function start(...pipelines: LogPipeline[]): Promise<LogAgent> {
  await agent?.stop();
  agent = new LogAgent({
    node: 'worker-1',
    logsRoot: join(folder, 'pods'),
    dataDir: join(folder, 'data'),
    maxKeptBytes: 1024 * 1024,
    removedPodLogMs: 0,
    podOf: () => undefined,
    createOutput: ({ metadata, spec }) => {
      if (spec.output.type !== 'memory') throw new Error('no such output');
      const output = outputs.get(metadata.namespace!) ?? new MemoryOutput();
      outputs.set(metadata.namespace!, output);
      return output;
    },
    onState() {},
    clock: systemClock,
    logger,
  });
  await agent.setPipelines(pipelines);
  return agent;
}

const record = (id: string, namespace?: string): LogRecord => ({
  source: { kind: 'event', node: 'm', ...(namespace && { namespace }), labels: {}, annotations: {} },
  id,
  timeNs: 5n,
  stream: '',
  text: `text of ${id}`,
  fields: { count: 1 },
});

test("a node file is sent from the pipeline's start, across rotations and agent restarts", async () => {
  writeFileSync(file, 'old one\n');
  const wanted = pipeline({ sources: ['node'], nodeFiles: [file] });
  await start(wanted);
  const output = outputs.get('kube-system')!;
  // Wait until the first scan has recorded the file's end as the start position.
  await expect
    .poll(() => readFileSync(join(folder, 'data/positions.jsonl'), 'utf8'), { timeout: 30_000 })
    .toContain(',8,8]');
  const first = `${created} host a[1]: first`;
  appendFileSync(file, `${first}\n`);
  await output.received(1);
  await agent!.stop();
  agent = undefined;
  appendFileSync(file, 'second\n');
  renameSync(file, `${file}.1`);
  writeFileSync(file, 'third\n');
  await start(wanted);
  await output.received(3);
  expect(output.texts).toEqual([first, 'second', 'third']);
  expect(output.records[0]).toMatchObject({
    timeNs: BigInt(Date.parse(created)) * 1_000_000n,
    source: { kind: 'file', file },
  });
});

test('a pipeline whose output is misconfigured at first loses no line of a node file', async () => {
  writeFileSync(file, 'old one\n');
  await start(pipeline({ sources: ['node'], nodeFiles: [file], output: { type: 'wrong' } }));
  appendFileSync(file, 'meanwhile\n');
  await agent!.setPipelines([pipeline({ sources: ['node'], nodeFiles: [file] })]);
  await expect.poll(() => outputs.get('kube-system')!.texts, { timeout: 30_000 }).toEqual(['meanwhile']);
});

test('a pattern follows the files that it matches, and sends new files from their first line', async () => {
  const apps = join(folder, 'apps');
  mkdirSync(apps);
  writeFileSync(join(apps, 'a.log'), 'old one\n');
  const wanted = pipeline({ sources: ['node'], nodeFiles: [join(apps, '*.log')] });
  await start(wanted);
  const output = outputs.get('kube-system')!;
  await expect
    .poll(() => readFileSync(join(folder, 'data/positions.jsonl'), 'utf8'), { timeout: 30_000 })
    .toContain(',8,8]');
  appendFileSync(join(apps, 'a.log'), 'a\n');
  renameSync(join(apps, 'a.log'), join(apps, 'a.log.1'));
  writeFileSync(join(apps, 'b.log'), 'b\n');
  writeFileSync(join(apps, 'other.txt'), 'not wanted\n');
  await output.received(2);
  await start();
  await agent!.stop();
  agent = undefined;
  expect(output.records.map(({ source, text }) => `${basename(source.file!)} ${text}`).sort()).toEqual([
    'a.log a',
    'b.log b',
  ]);
  // A deleted pipeline leaves no saved positions or other state.
  const positions = new Positions(join(folder, 'data/positions.jsonl'));
  positions.close();
  expect([positions.isEmpty, positions.notes.size]).toEqual([true, 0]);
});

test('submitted events are parsed, and large ones are split after the rules are applied', async () => {
  await start(pipeline({ sources: ['received'], parse: { format: 'json' }, rules: [{ drop: 'secret' }] }));
  const big = `x${'😀€'.repeat(60_000)}`;
  await agent!.take('forward', [
    { ...record('small'), text: '{"level":"info","count":2}' },
    { ...record('large'), text: '', fields: { secret: 'hidden', big } },
  ]);
  const output = outputs.get('kube-system')!;
  await output.received(3);
  expect(output.records.map(({ id }) => id)).toEqual(['small', 'large#0', 'large#1']);
  expect(output.records[0]!.fields).toEqual({ level: 'info', count: [1, 2] });
  expect(output.texts.join('') === JSON.stringify({ big })).toBe(true);
});

test("submitted events survive a restart, and a namespace's pipeline gets only that namespace's events", async () => {
  const wanted = [pipeline({ sources: ['events'] }), pipeline({ sources: ['events', 'received'] }, 'shop')];
  await start(...wanted);
  for (const output of outputs.values()) output.isAway = true;
  await agent!.take('event', [record('a', 'shop'), record('b', 'other'), record('c')]);
  await start(...wanted);
  for (const output of outputs.values()) output.isAway = false;
  await outputs.get('kube-system')!.received(3);
  await outputs.get('shop')!.received(1);
  expect(outputs.get('kube-system')!.records).toEqual([record('a', 'shop'), record('b', 'other'), record('c')]);
  expect(outputs.get('shop')!.records).toEqual([record('a', 'shop')]);
  // Events from external agents are available only to pipelines in the system namespace.
  await expect(agent!.take('forward', [record('d')])).rejects.toThrow('no LogPipeline reads the source "received"');
});

test('the journal reader resumes after the last stored event', async () => {
  const program = join(folder, 'journalctl.mjs');
  writeFileSync(
    program,
    `const after = process.argv.find((one) => one.startsWith('--after-cursor='))?.split('=')[1] ?? '0';
for (let i = Number(after) + 1; i <= Number(after) + 2; i++)
  console.log(JSON.stringify({ __CURSOR: String(i), __REALTIME_TIMESTAMP: '7', MESSAGE: 'm' + i, PRIORITY: '3', _SYSTEMD_UNIT: 'a.service' }));
setInterval(() => {}, 1000);`,
  );
  const taken: LogRecord[] = [];
  const read = async (count: number) => {
    const reader = new JournalReader({
      node: 'n',
      cursorFile: join(folder, 'cursor'),
      take: async (records) => void taken.push(...records),
      clock: systemClock,
      logger,
      program: [process.execPath, program],
    });
    await expect.poll(() => taken.length, { timeout: 20_000 }).toBe(count);
    await reader.stop();
  };
  await read(2);
  await read(4);
  expect(taken.map(({ text }) => text)).toEqual(['m1', 'm2', 'm3', 'm4']);
  expect(taken[0]).toMatchObject({ timeNs: 7_000n, fields: { unit: 'a.service', level: 'error' } });
  expect(new Set(taken.map(({ id }) => id)).size).toBe(4);
});
