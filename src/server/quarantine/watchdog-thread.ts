/**
 * The watchdog thread. It samples the API thread and reports an object that blocks it, both in a file on disk and
 * through the other masters' APIs, whose writes this master's Raft thread can still commit. It then makes the master
 * restart.
 */
import { readFileSync } from 'node:fs';
import { parentPort, workerData } from 'node:worker_threads';
import { HttpsTransport } from '../../client/https-transport.ts';
import { sleep } from '../../lib/async/sleep.ts';
import { Activity, decodeSubject, interruptName } from './activity.ts';
import { Judge, type Sample, sampleMs } from './judge.ts';
import { removeNote, writeNote } from './notes.ts';
import { type QuarantineRecord, recordName, recordNamespace, toConfigMap } from './record.ts';
import type { FromWatchdog, ToWatchdog, WatchdogData } from './watchdog.ts';

const publishTimeoutMs = 4_000;
const publishRetryMs = 200;
/** Native code cannot be interrupted. After this long the process is killed, and its supervisor starts it again. */
const interruptTimeoutMs = 5_000;
/** USER_HZ is 100 on every architecture that Node.js supports. */
const tickMs = 10;

const { memory, heapLimitBytes, notesDir, reporter, tls } = workerData as WatchdogData;
const activity = new Activity(memory);
const judge = new Judge(heapLimitBytes);
const tell = (message: FromWatchdog) => parentPort!.postMessage(message);
const warn = (error: unknown) => tell({ problem: String(error) });
let peers: readonly string[] = [];
let lastTurn: number | undefined;
const suspicions: QuarantineRecord[] = [];

parentPort!.on('message', (message: ToWatchdog) => {
  if ('peers' in message) peers = message.peers;
  else void report(message.verdict).then(() => activity.reported());
});
setInterval(() => void look().catch(warn), sampleMs);
tell({ isReady: true });

async function look(): Promise<void> {
  const { turn } = activity;
  if (turn !== lastTurn) for (const record of suspicions.splice(0)) removeNote(notesDir, record);
  lastTurn = turn;
  const work = activity.read();
  if (work === undefined) return;
  const finding = judge.observe(sample(turn, work));
  if (!finding || activity.turn !== turn) return;
  const record = { ...finding, subject: decodeSubject(work), reporter };
  if (finding.state === 'fatal') return convict(record, turn);
  suspicions.push(record);
  await report(record);
}

function sample(turn: number, work: string): Sample {
  const stat = readFileSync(`/proc/self/task/${process.pid}/stat`, 'latin1');
  // utime is field 14 in proc_pid_stat(5); field 3 follows the command's name.
  const userCpuMs = Number(stat.slice(stat.lastIndexOf(')') + 2).split(' ')[11]) * tickMs;
  const swappedKiB = Number(/VmSwap:\s*(\d+)/.exec(readFileSync('/proc/self/status', 'latin1'))?.[1] ?? 0);
  const memoryBytes = process.memoryUsage.rss() + swappedKiB * 1024;
  const { heapUsedBytes } = activity;
  return { turn, work, userCpuMs, memoryBytes, heapUsedBytes, availableBytes: process.availableMemory() };
}

async function convict(verdict: QuarantineRecord, turn: number): Promise<void> {
  // The interrupt comes first, so that the API thread stops allocating. That thread then waits for the report.
  const disconnect = await interrupt(verdict, turn).catch(warn);
  await report(verdict);
  activity.reported();
  // The API thread handles this message only if it finished with the object before it could be interrupted.
  tell({ verdict });
  await sleep(interruptTimeoutMs);
  if (activity.turn === turn) process.kill(process.pid, 'SIGKILL');
  disconnect?.();
}

/** Runs code in the busy API thread through an inspector session, which stays within the process and opens no port. */
async function interrupt(verdict: QuarantineRecord, turn: number): Promise<() => void> {
  const { Session } = await import('node:inspector');
  const session = new Session();
  session.connectToMainThread();
  const args = JSON.stringify([verdict, turn, activity.reports]);
  session.post('Runtime.evaluate', { expression: `globalThis[Symbol.for('${interruptName}')](...${args})` });
  return () => session.disconnect();
}

/**
 * Writes the record to disk and publishes it through a peer, which makes the file unnecessary. A failure of either step
 * is only logged.
 */
async function report(record: QuarantineRecord): Promise<void> {
  try {
    writeNote(notesDir, record);
  } catch (error) {
    warn(error);
  }
  if (peers.length === 0) return;
  const signal = AbortSignal.timeout(publishTimeoutMs);
  for (;;) {
    try {
      await Promise.any(peers.map((address) => publish(address, record, signal)));
      return removeNote(notesDir, record);
    } catch (error) {
      if (signal.aborted) return warn(error instanceof AggregateError ? error.errors[0] : error);
      await sleep(publishRetryMs);
    }
  }
}

async function publish(address: string, record: QuarantineRecord, signal: AbortSignal): Promise<void> {
  const [ca, cert, key] = [tls.caFile, tls.certFile, tls.keyFile].map((file) => readFileSync(file, 'utf8'));
  const transport = new HttpsTransport({ server: `https://${address}`, ca, cert, key, namespace: recordNamespace });
  try {
    await transport.send({
      method: 'PATCH',
      path: `/api/v1/namespaces/${recordNamespace}/configmaps/${recordName(record)}?fieldManager=watchdog&force=true`,
      contentType: 'application/apply-patch+yaml',
      body: JSON.stringify(toConfigMap(record)),
      signal,
    });
  } finally {
    transport.close();
  }
}
