/**
 * Compares the allocator with an oracle that tries every assignment, using counters, shared devices, taints and
 * constraints at once.
 */
import { expect, test } from 'vitest';
import type { AllocationResult, Device, ResourceClaim } from '../../../api/generated/types/resource-v1.ts';
import { Prng } from '../../../lib/prng.ts';
import { allocateOn } from '../../testing/allocate-on.ts';
import { claimOf, driver, gpus, gpusOf } from '../../testing/devices.ts';

interface Model {
  readonly isShared: boolean;
  readonly isTainted: boolean;
  readonly numa: number;
  readonly size: number;
  /** The device's consumption of each counter. */
  readonly costs: readonly number[];
}

interface Want {
  readonly count: number;
  readonly size: number | undefined;
  readonly tolerates: boolean;
}

interface Claim {
  readonly wants: readonly Want[];
  readonly constraint: 'matchAttribute' | 'distinctAttribute' | undefined;
}

/** One allocation: the device's index and the amount used. */
type Use = readonly [device: number, size: number];

const times = <T>(count: number, make: () => T) => Array.from({ length: count }, make);
const sum = (amounts: number[]) => amounts.reduce((total, amount) => total + amount, 0);
const countersOf = (amounts: readonly number[]) =>
  Object.fromEntries(amounts.map((value, at) => [`c${at}`, { value: `${value}` }]));

function deviceOf({ isShared, isTainted, numa, size, costs }: Model, index: number): Device {
  return {
    name: `d${index}`,
    allowMultipleAllocations: isShared,
    attributes: { numa: { int: numa } },
    capacity: { size: { value: `${size}` } },
    consumesCounters: [{ counterSet: 'set', counters: countersOf(costs) }],
    taints: isTainted ? [{ key: 'k', effect: 'NoSchedule' }] : [],
  };
}

function resourceClaimOf({ wants, constraint }: Claim): ResourceClaim {
  const requests = wants.map(({ count, size, tolerates }, index) => [
    index,
    {
      ...gpus(count),
      ...(size !== undefined && { capacity: { requests: { size: `${size}` } } }),
      ...(tolerates && { tolerations: [{ operator: 'Exists' }] }),
    },
  ]);
  return claimOf(
    'c',
    Object.fromEntries(requests),
    constraint ? { constraints: [{ [constraint]: `${driver}/numa` }] } : {},
  );
}

function subsets(count: number, size: number, from = 0): number[][] {
  if (count === 0) return [[]];
  if (from === size) return [];
  return [...subsets(count - 1, size, from + 1).map((rest) => [from, ...rest]), ...subsets(count, size, from + 1)];
}

/**
 * Returns the uses in `before` plus those of `chosen`, which holds the devices of each request. Returns undefined if
 * `chosen` breaks a rule.
 */
function judge(models: Model[], totals: number[], before: Use[], claim: Claim, chosen: number[][]): Use[] | undefined {
  const uses = [...before];
  for (const [index, { count, size, tolerates }] of claim.wants.entries()) {
    if (new Set(chosen[index]).size !== count || chosen[index]!.length !== count) return undefined;
    if (!tolerates && chosen[index]!.some((device) => models[device]!.isTainted)) return undefined;
    uses.push(...chosen[index]!.map((device): Use => [device, size ?? models[device]!.size]));
  }
  const numas = chosen.flat().map((device) => models[device]!.numa);
  if (claim.constraint && new Set(numas).size !== (claim.constraint === 'matchAttribute' ? 1 : numas.length))
    return undefined;
  const byDevice = [...Map.groupBy(uses, ([device]) => models[device]!)];
  const fitsDevices = byDevice.every(
    ([{ isShared, size }, own]) => (isShared || own.length === 1) && sum(own.map(([, used]) => used)) <= size,
  );
  const fitsCounters = totals.every((total, at) => sum(byDevice.map(([{ costs }]) => costs[at]!)) <= total);
  return fitsDevices && fitsCounters ? uses : undefined;
}

test('claims are allocated exactly when some assignment is valid, and nothing is overcommitted', () => {
  const outcomes = { found: 0, refused: 0 };
  for (let seed = 0; seed < 400; seed++) {
    const prng = new Prng(seed);
    const totals = times(2, () => prng.integer(2, 7));
    const models = times(
      prng.integer(2, 5),
      (): Model => ({
        isShared: prng.chance(0.5),
        isTainted: prng.chance(0.2),
        numa: prng.integer(0, 2),
        size: prng.integer(2, 6),
        costs: times(2, () => prng.integer(0, 3)),
      }),
    );
    const pool = { name: 'a', generation: 1, resourceSliceCount: 2 };
    const slices = [
      gpusOf('a', [], { pool, devices: models.map(deviceOf) }),
      {
        ...gpusOf('a', [], { pool, sharedCounters: [{ name: 'set', counters: countersOf(totals) }] }),
        metadata: { name: 'counters' },
      },
    ];
    const allocated: AllocationResult[] = [];
    let uses: Use[] = [];
    for (let round = 0; round < 4; round++) {
      const claim: Claim = {
        wants: times(prng.integer(1, 3), () => ({
          count: prng.chance(0.25) ? 2 : 1,
          size: prng.chance(0.8) ? prng.integer(1, 3) : undefined,
          tolerates: prng.chance(0.5),
        })),
        constraint: ([undefined, undefined, 'matchAttribute', 'distinctAttribute'] as const)[prng.integer(0, 3)],
      };
      const assignments = claim.wants.reduce<number[][][]>(
        (all, { count }) => all.flatMap((some) => subsets(count, models.length).map((next) => [...some, next])),
        [[]],
      );
      const exists = assignments.some((chosen) => judge(models, totals, uses, claim, chosen));
      // Each allocation is counted twice, as when it is both assumed and stored in its claim.
      const world = { slices, allocated: [...allocated, ...allocated] };
      const [allocation] = allocateOn({ name: 'a', labels: {} }, [resourceClaimOf(claim)], world) ?? [];
      expect(allocation !== undefined, `seed ${seed}, round ${round}`).toBe(exists);
      outcomes[allocation ? 'found' : 'refused']++;
      if (!allocation) continue;
      const chosen = claim.wants.map((_, index) =>
        allocation
          .devices!.results!.filter(({ request }) => request === `${index}`)
          .map(({ device }) => Number(device.slice(1))),
      );
      const after = judge(models, totals, uses, claim, chosen);
      expect(after, `seed ${seed}, round ${round}`).toBeDefined();
      uses = after!;
      allocated.push(allocation);
    }
  }
  expect(Math.min(outcomes.found, outcomes.refused)).toBeGreaterThan(300);
});
