import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Configuration } from './core/types.ts';
import { adoptEpoch, type Holding, type KnownEpoch, type LogEnd, planNextEpoch } from './next-epoch.ts';

const voters = (...incoming: number[]): Configuration => ({ members: [], incoming, outgoing: [], learners: [] });
const end = (lastTerm: number, lastIndex: number): LogEnd => ({ lastTerm, lastIndex });
const data = (lastTerm: number, lastIndex: number, epoch = 1): Holding => ({
  type: 'data',
  epoch,
  end: end(lastTerm, lastIndex),
});
const blank = (epoch = 1, proposer?: number): Holding => ({
  type: 'blank',
  known: { epoch, ...(proposer !== undefined && { proposer }) },
});
const others = (holdings: Record<number, Holding>) =>
  new Map(Object.entries(holdings).map(([id, holding]) => [Number(id), holding]));
const self = { id: 3, epoch: 1, end: end(2, 9) };

test('the only member of three with data proposes an epoch, and starts it once both others have adopted its proposal', () => {
  const plan = (one: Holding, two: Holding, proposed?: number) =>
    planNextEpoch({ ...self, proposed }, voters(1, 2, 3), others({ 1: one, 2: two }));
  expect(plan(blank(), blank())).toEqual({ type: 'propose', ids: [1, 2] });
  expect(plan(blank(7, 3), blank(), 7)).toEqual({ type: 'propose', ids: [2] });
  expect(plan(blank(7, 3), blank(7, 3))).toMatchObject({ type: 'propose' });
  expect(plan(blank(7, 3), blank(7, 3), 7)).toEqual({ type: 'begin', epoch: 7 });
  expect(plan(blank(7, 3), blank(7, 2), 7)).toEqual({ type: 'propose', ids: [2] });
});

test('a member waits if a peer is silent, a majority has data, or a peer has a more complete log, and follows a peer that is in a later epoch', () => {
  const five = (holdings: Record<number, Holding>, configuration = voters(1, 2, 3, 4, 5)) =>
    planNextEpoch({ ...self, proposed: 7 }, configuration, others(holdings));
  const rest = { 1: blank(7, 3), 2: blank(7, 3), 4: blank(7, 3) };
  expect(five(rest)).toEqual({ type: 'wait', why: 'silent', ids: [5] });
  expect(five({ ...rest, 4: data(1, 1), 5: data(1, 1) })).toEqual({ type: 'wait', why: 'quorum', ids: [4, 5] });
  expect(five({ ...rest, 5: data(2, 10) })).toEqual({ type: 'wait', why: 'behind', ids: [5] });
  expect(five({ ...rest, 5: data(3, 1) })).toEqual({ type: 'wait', why: 'behind', ids: [5] });
  expect(five({ ...rest, 5: data(2, 9) })).toEqual({ type: 'begin', epoch: 7 });
  expect(five({ ...rest, 5: data(1, 1, 4) })).toEqual({ type: 'follow', id: 5, epoch: 4 });
  // In a joint configuration, losing either majority stops the cluster. A learner may have the most complete log.
  const joint = { members: [], incoming: [3], outgoing: [1, 2, 3], learners: [4] };
  expect(five(rest, joint)).toEqual({ type: 'begin', epoch: 7 });
  expect(five({ ...rest, 4: data(2, 10) }, joint)).toEqual({ type: 'wait', why: 'behind', ids: [4] });
});

test('adoptEpoch accepts only one proposer until an epoch has started', () => {
  expect(adoptEpoch({ epoch: 1 }, { epoch: 5, proposer: 3 })).toEqual({ epoch: 5, proposer: 3 });
  expect(adoptEpoch({ epoch: 5, proposer: 3 }, { epoch: 9, proposer: 4 })).toBeUndefined();
  expect(adoptEpoch({ epoch: 5, proposer: 3 }, { epoch: 9, proposer: 3 })).toEqual({ epoch: 9, proposer: 3 });
  expect(adoptEpoch({ epoch: 5, proposer: 3 }, { epoch: 1 })).toBeUndefined();
  expect(adoptEpoch({ epoch: 5, proposer: 3 }, { epoch: 5 })).toEqual({ epoch: 5 });
  expect(adoptEpoch({ epoch: 5 }, { epoch: 5 })).toBeUndefined();
});

interface Disk {
  readonly epoch: number;
  readonly end: LogEnd;
}

/** A model of members whose disks are lost and restored, and whose messages are delayed. */
class Cluster {
  readonly ids: readonly number[];
  readonly #all: ReturnType<typeof voters>;
  readonly #disks = new Map<number, Disk>();
  /** Removed disks, which may be put back. */
  readonly #drawer = new Map<number, Disk[]>();
  readonly #known = new Map<number, KnownEpoch>();
  readonly #proposed = new Map<number, number>();
  readonly #heard = new Map<number, Map<number, Holding>>();
  readonly #begun = new Map<number, number>();
  #epochs = 1;

  constructor(ends: readonly LogEnd[]) {
    this.ids = ends.map((_, at) => at + 1);
    this.#all = voters(...this.ids);
    for (const [at, last] of ends.entries()) {
      this.#disks.set(at + 1, { epoch: 1, end: last });
      this.#known.set(at + 1, { epoch: 1 });
      this.#heard.set(at + 1, new Map());
    }
  }

  exchangeDisk(id: number, back: boolean): void {
    const drawer = this.#drawer.get(id) ?? [];
    const old = back ? drawer.shift() : undefined;
    const disk = this.#disks.get(id);
    if (disk) drawer.push(disk);
    this.#drawer.set(id, drawer);
    if (old) this.#disks.set(id, old);
    else this.#disks.delete(id);
    this.restart(id);
  }

  restart(id: number): void {
    this.#proposed.delete(id);
    this.#heard.get(id)!.clear();
  }

  /** Simulates entries that arrive late, after the leader that sent them has lost its disk. */
  grow(id: number): void {
    const disk = this.#disks.get(id);
    if (disk?.epoch !== 1) return;
    const { lastTerm, lastIndex } = disk.end;
    this.#disks.set(id, { ...disk, end: { lastTerm, lastIndex: lastIndex + 1 } });
  }

  /** Returns the state that `id` reports to its peers. */
  #holding(id: number): Holding {
    const disk = this.#disks.get(id);
    const known = this.#known.get(id)!;
    if (!disk) return { type: 'blank', known };
    return this.#mayRun(id, disk) ? { type: 'data', ...disk } : { type: 'silent' };
  }

  #mayRun(id: number, { epoch }: Disk): boolean {
    return this.#known.get(id)!.epoch <= epoch;
  }

  hear(id: number, other: number): void {
    const holding = this.#holding(other);
    this.#heard.get(id)!.set(other, holding);
    if (this.#disks.has(id)) return;
    const proposed = this.#proposed.get(other);
    const said: KnownEpoch[] = [
      ...(holding.type === 'blank' ? [holding.known] : []),
      ...(holding.type === 'data' ? [{ epoch: holding.epoch }] : []),
      ...(holding.type === 'data' && proposed !== undefined ? [{ epoch: proposed, proposer: other }] : []),
    ];
    for (const heard of said) this.#known.set(id, adoptEpoch(this.#known.get(id)!, heard) ?? this.#known.get(id)!);
  }

  act(id: number): void {
    const disk = this.#disks.get(id);
    if (disk?.epoch !== 1 || !this.#mayRun(id, disk)) return;
    const holder = { id, ...disk, proposed: this.#proposed.get(id) };
    const plan = planNextEpoch(holder, this.#all, this.#heard.get(id)!);
    if (plan.type === 'propose') this.#proposed.set(id, this.#proposed.get(id) ?? ++this.#epochs);
    if (plan.type !== 'begin') return;
    this.#known.set(id, { epoch: plan.epoch });
    this.#disks.set(id, { ...disk, epoch: plan.epoch });
    this.#begun.set(plan.epoch, id);
    this.restart(id);
  }

  /** Returns the epochs that could form a majority, given any combination of restored disks. */
  living(): number[] {
    const may = (id: number, epoch: number) =>
      [this.#disks.get(id), ...(this.#drawer.get(id) ?? [])].some(
        (disk) => disk?.epoch === epoch && this.#mayRun(id, disk),
      );
    const first = this.ids.filter((id) => may(id, 1)).length > this.ids.length / 2 ? [1] : [];
    return [...first, ...[...this.#begun].flatMap(([epoch, id]) => (may(id, epoch) ? [epoch] : []))];
  }

  get begun(): number {
    return this.#begun.size;
  }
}

test('two epochs can never both form a majority, under any disk losses, restores and message delays', () => {
  const id = fc.nat({ max: 4 });
  const step = fc.oneof(
    {
      weight: 3,
      arbitrary: fc.record({ type: fc.constantFrom('lose', 'put-back', 'restart', 'grow', 'grow'), id, other: id }),
    },
    { weight: 20, arbitrary: fc.record({ type: fc.constantFrom('hear', 'look', 'look', 'look'), id, other: id }) },
  );
  const ends = fc.array(
    fc.record({ lastTerm: fc.integer({ min: 1, max: 2 }), lastIndex: fc.integer({ min: 1, max: 3 }) }),
    { minLength: 2, maxLength: 5 },
  );
  let begun = 0;
  const run = (logs: readonly LogEnd[], steps: readonly { type: string; id: number; other: number }[]) => {
    const cluster = new Cluster(logs);
    const member = (at: number) => cluster.ids[at % cluster.ids.length]!;
    for (const lost of cluster.ids.slice(0, (logs.length >> 1) + (logs.length % 2))) cluster.exchangeDisk(lost, false);
    for (const one of steps) {
      const at = member(one.id);
      if (one.type === 'lose') cluster.exchangeDisk(at, false);
      else if (one.type === 'put-back') cluster.exchangeDisk(at, true);
      else if (one.type === 'restart') cluster.restart(at);
      else if (one.type === 'grow') cluster.grow(at);
      else {
        const heard = one.type === 'hear' ? [member(one.other)] : cluster.ids;
        for (const other of heard) if (other !== at) cluster.hear(at, other);
        cluster.act(at);
      }
      const living = cluster.living();
      if (living.length > 1) throw new Error(`epochs ${living.join(' and ')} can acknowledge`);
    }
    begun += cluster.begun;
  };
  fc.assert(fc.property(ends, fc.array(step, { minLength: 20, maxLength: 60 }), run), { numRuns: 400, seed: 1 });
  expect(begun).toBeGreaterThan(100);
});
