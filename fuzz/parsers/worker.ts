/** Runs the cases of one job. `supervise.ts` watches this process from outside. */
import { openSync, writeSync } from 'node:fs';
import { setImmediate as turn } from 'node:timers/promises';
import { Prng } from '../../src/lib/prng.ts';
import type { Job, Report, Target } from './types.ts';

const measureEveryMs = 2_000;
const maxFindings = 10;

const job: Job = JSON.parse(process.argv[2]!);
const counter = openSync(process.argv[3]!, 'r+');
const { target } = (await import(job.module)) as { target: Target };
const collectGarbage = globalThis.gc!;

async function retainedMib(): Promise<number> {
  await turn();
  // Collects twice, because the second collection waits until the first has freed its buffers.
  collectGarbage();
  collectGarbage();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return (heapUsed + arrayBuffers) / 2 ** 20;
}

const report: Report = { cases: 0, outcomes: {}, growthMib: 0, findings: [] };
const places = new Set<string>();
const endMs = performance.now() + job.durationMs;
let baselineMib: number | undefined;
let measureAtMs = 0;
// Keeps the process alive, so that a case that never resolves is reported as a hang.
const keepAlive = setInterval(() => undefined, measureEveryMs);
for (let isLast = false; !isLast; ) {
  const seed = job.seed + report.cases++;
  writeSync(counter, String(report.cases), 0);
  try {
    const outcome = await target(new Prng(seed));
    report.outcomes[outcome] = (report.outcomes[outcome] ?? 0) + 1;
  } catch (error) {
    const detail = (error as Error).stack ?? String(error);
    const place = detail.match(/^ +at .*file:.*/m)?.[0] ?? detail;
    if (!places.has(place)) report.findings.push({ kind: 'crash', seed, detail });
    places.add(place);
  }
  isLast = report.cases >= job.maxCases || performance.now() >= endMs || report.findings.length >= maxFindings;
  if (!isLast && performance.now() < measureAtMs) continue;
  const usedMib = await retainedMib();
  baselineMib ??= usedMib;
  report.growthMib = Math.max(report.growthMib, usedMib - baselineMib);
  if (report.growthMib > job.maxGrowthMib) {
    report.findings.push({ kind: 'growth', seed, detail: `${Math.round(report.growthMib)} MiB more stay in use` });
    isLast = true;
  }
  await new Promise((resolve) => process.send!(report, resolve));
  measureAtMs = performance.now() + measureEveryMs;
}
clearInterval(keepAlive);
process.disconnect?.();
