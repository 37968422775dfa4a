/** Runs a job in a process with a limited heap, and kills it when it hangs or takes too much memory. */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { Finding, Job, Report } from './types.ts';

const checkEveryMs = 100;

export async function supervise(job: Job, onProgress?: (report: Report) => void): Promise<Report> {
  const folder = mkdtempSync(join(tmpdir(), 'trimast-parsers-'));
  // The worker counts its cases in a file, because a hung or dead process cannot send messages.
  const counterFile = join(folder, 'cases');
  writeFileSync(counterFile, '0');
  const startedCases = () => Number(readFileSync(counterFile, 'utf8'));
  const child = fork(new URL('./worker.ts', import.meta.url), [JSON.stringify(job), counterFile], {
    execArgv: [`--max-old-space-size=${job.maxMemoryMib}`, '--expose-gc'],
    stdio: ['ignore', 'inherit', 'pipe', 'ipc'],
  });
  let report: Report = { cases: 0, outcomes: {}, growthMib: 0, findings: [] };
  child.on('message', (latest: Report) => {
    report = latest;
    onProgress?.(latest);
  });

  let fatal: Finding | undefined;
  const end = (kind: Finding['kind'], detail: string) => {
    fatal ??= { kind, seed: job.seed + startedCases() - 1, detail };
    child.kill('SIGKILL');
  };
  let [lastCase, sinceMs] = [0, 0];
  const watchdog = setInterval(() => {
    const current = startedCases();
    if (current !== lastCase) [lastCase, sinceMs] = [current, performance.now()];
    else if (current > 0 && performance.now() - sinceMs > job.hangMs) end('hang', `no result after ${job.hangMs} ms`);
    const mib = child.exitCode === null && child.signalCode === null ? residentMib(child.pid!) : 0;
    if (mib > 2 * job.maxMemoryMib) end('memory', `the process takes ${Math.round(mib)} MiB`);
  }, checkEveryMs);
  const [[code], errors] = await Promise.all([once(child, 'close'), text(child.stderr!)]);
  clearInterval(watchdog);
  if (code !== 0) end(errors.includes('out of memory') ? 'memory' : 'crash', errors);
  const cases = startedCases();
  rmSync(folder, { recursive: true });
  return { ...report, cases, findings: [...report.findings, ...(fatal ? [fatal] : [])] };
}

function residentMib(pid: number): number {
  return Number(/^VmRSS:\s*(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1] ?? 0) / 1_024;
}
