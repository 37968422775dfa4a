/**
 * Measures log delivery from files to a receiver: `./trimast bench logs [SECONDS] [LINES-PER-SECOND] [KILLS]` (default
 * 30, 100000 and 3).
 *
 * Ten simulated containers write numbered JSON lines, and their logs are rotated at 10 MiB. The faults alternate
 * between killing the agent and closing the receiver for a second. Every line must arrive. Reports the agent's memory
 * and its CPU time per line, including parsing and metadata.
 */
import type { ChildProcess } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { silentLogger } from '../src/lib/logger.ts';
import { ForwardReceiver } from '../src/log-agent/receivers/forward.ts';
import { startAgent } from './logs/agent-process.ts';
import { LogWriter } from './logs/log-writer.ts';
import { memoryMiB, processorMs } from './logs/process-use.ts';

const [seconds = 30, rate = 100_000, kills = 3] = process.argv.slice(2).map(Number);
const containers = 10;
const tickMs = 100;
/** If no line arrives for this long, the remaining lines count as lost. */
const silenceMs = 60_000;

const folder = mkdtempSync(join(tmpdir(), 'trimast-bench-logs-'));
const perContainer = Math.ceil((seconds * rate) / containers);
const counts = Array.from({ length: containers }, () => new Uint8Array(perContainer));
let arrived = 0;
let doubles = 0;
let port = 0;
let lastMs = Number.POSITIVE_INFINITY;
let receiver: ForwardReceiver;
let agent: ChildProcess;
let usedMs = 0;
let peakMiB = 0;

async function listen(): Promise<void> {
  receiver = new ForwardReceiver({
    ...{ node: 'bench', host: '127.0.0.1', port, logger: silentLogger },
    async take(records) {
      lastMs = performance.now();
      for (const { source, fields } of records) {
        const of = counts[Number(source.pod)]!;
        if (of[Number(fields.number)]!++ === 0) arrived++;
        else doubles++;
      }
    },
  });
  port = await receiver.listen();
}

function start(): void {
  agent = startAgent(folder, { type: 'forward', servers: [`127.0.0.1:${port}`] });
}

/** Records the running agent's CPU time and peak memory. Must be called before the agent is killed. */
function measure(): void {
  usedMs += processorMs(agent.pid!);
  peakMiB = Math.max(peakMiB, memoryMiB(agent.pid!, 'VmHWM'));
}

async function killOne(number: number): Promise<void> {
  if (number % 2 === 0) {
    measure();
    agent.kill('SIGKILL');
    start();
    return;
  }
  await receiver.close();
  await sleep(1_000);
  await listen();
}

const writer = new LogWriter(folder, containers);
await listen();
start();
const startedMs = performance.now();
let killed = 0;
while (writer.written < perContainer) {
  const elapsedMs = performance.now() - startedMs;
  writer.writeUntil(Math.min(perContainer, Math.floor((elapsedMs * rate) / containers / 1_000)));
  if (killed < kills && elapsedMs > ((killed + 1) * seconds * 1_000) / (kills + 1)) await killOne(killed++);
  await sleep(tickMs);
}
const writtenS = (performance.now() - startedMs) / 1_000;
const lines = perContainer * containers;
while (arrived < lines && performance.now() - lastMs < silenceMs) await sleep(tickMs);
const lastS = (performance.now() - startedMs) / 1_000;
measure();
agent!.kill('SIGKILL');
await receiver!.close();
rmSync(folder, { recursive: true });
console.log(
  `${lines} lines in ${writtenS.toFixed(1)} s, the last arrived after ${lastS.toFixed(1)} s; ${killed} kills`,
);
console.log(`${lines - arrived} missing, ${doubles} duplicates`);
console.log(
  `agent: ${((usedMs * 1_000) / (arrived + doubles)).toFixed(2)} µs of processor time a line, at most ${peakMiB} MiB`,
);
process.exitCode = arrived === lines ? 0 : 1;
