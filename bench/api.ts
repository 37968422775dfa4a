/**
 * Compares three Trimast masters with a kube-apiserver and three etcd members, on this machine and with the same
 * clients:
 *
 *   TRIMAST_KUBE_BIN=DIR TRIMAST_KUBE_UP=SCRIPT TRIMAST_KUBE_DOWN=SCRIPT ./trimast bench api [ROUNDS] [MEASURE...]
 *
 * TRIMAST_KUBE_BIN holds kubectl, kube-pod-create, kube-list-latency and kube-watch-fanout. The up script takes a
 * directory, starts a control plane, writes admin.kubeconfig there and prints `NAME pid PID` for each process. The down
 * script stops the control plane. Without the scripts, only Trimast is measured.
 *
 * The systems take turns, and the waiting one is paused with SIGSTOP. Repeated measurements start with a warm-up round.
 * Most have a target: a ratio of the medians, an absolute limit, or both. MEASURE selects measurements by a substring
 * of their names; by default all run. The results are printed, and saved as api.json if both systems were measured.
 *
 * kube-controller-manager and kube-scheduler are stopped first, because they would lose their leases during a pause.
 * Trimast's controllers and scheduler keep running and count toward its cost.
 */
import { cpus, release } from 'node:os';
import { type Measure, measures } from './api/measures.ts';
import { type Result, report, save } from './api/results.ts';
import { type Side, startSides } from './api/sides.ts';

const settleMs = 3_000;
const rounds = Number(process.argv[2] ?? 3);
const chosen = process.argv.slice(3);

/**
 * Runs `work`, and returns its result with the CPU seconds that all processes of the measured system used meanwhile.
 */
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
      // Continue with the remaining measurements.
      console.error(`${measure.name}: FAILED: ${error instanceof Error ? error.message : String(error)}`);
      process.exitCode = 1;
    }
  }
} finally {
  await end();
}
