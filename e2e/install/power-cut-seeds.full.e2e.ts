/**
 * 100 seeded power cuts that lose unsynced writes, during and right after the operations that change a machine's disk.
 * What reported success must be intact, what was interrupted must complete when it is run again, and pods must start.
 *
 * `TRIMAST_POWER_CUTS` selects seeds, such as `1-20,57`. A seed fixes the operation and the point of the cut, but not
 * the timing of the machine's processes, so each test prints where its cut really fell.
 */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { makeInstalledMachines } from '../support/machines/installed.ts';
import type { MachineSet } from '../support/machines/machine-set.ts';
import { openTunnel, type Tunnel } from '../support/machines/tunnel.ts';
import { hasRelease } from '../support/released.ts';
import { Cut, journalOf } from './power-cuts/cut.ts';
import { Lab } from './power-cuts/lab.ts';
import { createVolume, importImage, startPod } from './power-cuts/node-operations.ts';
import { restoreInPlace, restoreOnNewMachine } from './power-cuts/restores.ts';
import { rotateAuthority, rotateKey } from './power-cuts/rotations.ts';
import { init, joinMaster, joinWorker, released, upgrade } from './power-cuts/setups.ts';

/** The operations with their numbers of seeds. Those that can share a cluster come first. */
const operations = [
  ['image load', 15, importImage],
  ['a pod start', 15, startPod],
  ['the creation of a volume', 10, createVolume],
  ['encryption rotate', 8, rotateKey],
  ['certs authority replace', 8, rotateAuthority],
  ['backup restore', 6, restoreInPlace],
  ['join as a worker', 6, joinWorker],
  ['join as a master', 7, joinMaster],
  ['init --from-backup', 6, restoreOnNewMachine],
  ['init', 13, init],
  ['upgrade', 6, upgrade],
] as const;

function isSelected(seed: number): boolean {
  const ranges = (process.env.TRIMAST_POWER_CUTS ?? '1-100').split(',').map((range) => {
    const [, first, last = first] = /^(\d+)(?:-(\d+))?$/.exec(range) ?? [];
    if (first === undefined) throw new Error(`TRIMAST_POWER_CUTS: "${range}" is not a seed or a range such as 1-20`);
    return [Number(first), Number(last)] as const;
  });
  return ranges.some(([first, last]) => first <= seed && seed <= last);
}

const cases = operations
  .flatMap(([name, count, run]) => Array.from({ length: count }, (_, turn) => ({ name, run, turn })))
  .map((one, index) => ({ ...one, seed: index + 1 }))
  .filter(({ seed }) => isSelected(seed));
const folder = mkdtempSync(join(tmpdir(), 'trimast-power-cut-seeds-'));
/** The cuts that passed, by operation. */
const passed: Record<string, { during: number; after: number }> = {};
let machines: MachineSet | undefined;
let tunnel: Tunnel | undefined;
let lab: Lab;

beforeAll(async () => {
  const [shared, packages] = [join(folder, 'shared'), join(folder, 'out')];
  for (const path of [shared, packages]) mkdirSync(path);
  const options = { packages: ['restic'], hostFolders: [shared, packages], losesUnsyncedWrites: true };
  machines = await makeInstalledMachines(folder, ['m1'], options);
  tunnel = await openTunnel(machines, machines.get('m1'), 6443);
  lab = new Lab(machines, tunnel, shared);
}, 600_000);

afterAll(async () => {
  console.table(passed);
  tunnel?.close();
  await machines?.remove();
  rmSync(folder, { recursive: true, force: true });
});

for (const { name, run, turn, seed } of cases)
  test.skipIf(run === upgrade && !hasRelease(released))(
    `seed ${seed}: a power cut in ${name} loses nothing, and needs no repair`,
    async () => {
      const cut = new Cut(seed, turn);
      try {
        await run(lab, cut);
      } catch (error) {
        lab.discard();
        console.error(`seed ${seed} failed; its cut was aimed at: ${cut.result?.aim}`, error);
        for (const machine of lab.machines.machines) console.error(await journalOf(machine));
        throw error;
      }
      const when = cut.result!.isAfter ? 'after' : 'during';
      passed[name] ??= { during: 0, after: 0 };
      passed[name][when]++;
      console.log(`seed ${seed}: cut ${when} ${name}, aimed at: ${cut.result!.aim}`);
    },
    900_000,
  );

// A cut whose step is never observed falls after the operation, and passes without testing much.
test.skipIf(process.env.TRIMAST_POWER_CUTS)('each operation was cut while it ran', () => {
  expect(Object.entries(passed).filter(([, { during }]) => during === 0)).toEqual([]);
});
