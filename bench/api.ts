/**
 * Trimast's API server with its three masters and a kube-apiserver with three etcd members, on this machine, driven by the same clients:
 *
 *   TRIMAST_KUBE_BIN=FOLDER TRIMAST_KUBE_UP=SCRIPT TRIMAST_KUBE_DOWN=SCRIPT ./trimast bench api [ROUNDS] [MEASURE...]
 *
 * FOLDER holds kubectl, kube-pod-create, kube-list-latency and kube-watch-fanout; SCRIPT DIR starts a control plane with DIR/admin.kubeconfig and prints
 * `NAME pid PID` of each process; the other ends it. One of the two works at a time, the other stands still (SIGSTOP); they take turns, and the first
 * turn of each measure warms up and does not count. What counts is the ratio of the medians, or a limit that is written down. MEASURE: parts of names;
 * without any all are made. Prints a table and puts what was measured into bench/results/api.json. Without SCRIPTs only Trimast is measured.
 *
 * kube-controller-manager and kube-scheduler end before the first measure: they would lose their leases while their side stands still. Trimast's
 * controllers and scheduler go on, at its own cost.
 */
import { cpus, release } from 'node:os';
import { type Measure, measures } from './api/measures.ts';
import { type Result, report, save } from './api/results.ts';
import { type Side, startSides } from './api/sides.ts';

const settleMs = 3_000;
const rounds = Number(process.argv[2] ?? 3);
const chosen = process.argv.slice(3);

/** Time of the processor that all processes of the side take while `work` runs, in seconds. */
async function timed(side: Side, work: () => Promise<number>): Promise<{ figure: number; cpuSeconds: number }> {
  const before = side.cpuSeconds();
  const figure = await work();
  return { figure, cpuSeconds: side.cpuSeconds() - before };
}

async function make(measure: Measure, sides: readonly Side[]): Promise<Result> {
  const { name, unit, bar, better, limit } = measure;
  const result: Result = { name, unit, bar, better, limit, trimast: [], kubernetes: [], cpuSeconds: {} };
  const counted = measure.once ? 1 : rounds;
  for (let round = measure.once ? 0 : -1; round < counted; round++) {
    for (const side of sides) {
      const others = sides.filter((one) => one !== side);
      for (const other of others) other.pause();
      try {
        await new Promise((resolve) => setTimeout(resolve, settleMs));
        const { figure, cpuSeconds } = await timed(side, () => measure.run(side));
        if (round < 0) continue;
        result[side.name].push(figure);
        result.cpuSeconds[side.name] = [...(result.cpuSeconds[side.name] ?? []), cpuSeconds];
      } finally {
        for (const other of others) other.goOn();
      }
    }
  }
  return result;
}

const isChosen = ({ name }: Measure): boolean => chosen.length === 0 || chosen.some((one) => name.includes(one));
const isWanted = (measure: Measure): boolean =>
  isChosen(measure) || measures.some((one) => one.needs === measure.name && isChosen(one));

const { sides, end } = await startSides();
try {
  for (const measure of measures) {
    if (!isWanted(measure)) continue;
    try {
      const result = await make(measure, sides);
      if (!report(result)) process.exitCode = 1;
      if (sides.length > 1) {
        const machine = { cpus: cpus().length, model: cpus()[0]?.model, kernel: release(), node: process.version };
        save({ ...result, rounds, machine });
      }
    } catch (error) {
      // The others are worth having all the same.
      console.error(`${measure.name}: FAILED: ${error instanceof Error ? error.message : String(error)}`);
      process.exitCode = 1;
    }
  }
} finally {
  await end();
}
