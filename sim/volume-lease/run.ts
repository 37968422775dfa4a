/**
 * Runs one seed: nodes and masters on simulated time, with random faults. At the end, all faults are healed and the
 * node with the volume fails. Another node must then get the volume in time. See docs/internals/simulator.md.
 */
import { Prng } from '../../src/lib/prng.ts';
import { recordOf } from '../../src/volume-lease/record.ts';
import { EventQueue } from '../event-queue.ts';
import { Agent } from './agent.ts';
import { Leader } from './leader.ts';
import { Masters, masterCount } from './masters.ts';

export interface Mistakes {
  readonly hasNoMargin?: boolean;
  readonly countsFromAnswer?: boolean;
  readonly readsAtOnce?: boolean;
}

export interface RunResult {
  /** The number of times that a node mounted the volume. */
  readonly mounts: number;
  /** The time from the loss of the volume's node until another node mounted it. */
  readonly movedMs: number;
}

const names = ['a', 'b', 'c'];
const troubledMs = 200_000;
/**
 * `promiseMs` is the promised maximum failover time. `settleMs` is the time that the cluster gets to settle before
 * failover is measured.
 */
const promiseMs = 60_000;
const settleMs = 90_000;

/**
 * Runs the model with one seed.
 * @throws Error if the volume is mounted on two nodes, is mounted nowhere after all faults have healed, or does not
 * move in time
 */
export function runSeed(seed: number, mistakes: Mistakes = {}): RunResult {
  const queue = new EventQueue();
  const prng = new Prng(seed);
  const nodes = Object.fromEntries(
    names.map((name) => [
      name,
      { metadata: { name, uid: `node-${name}` }, status: { conditions: [{ type: 'Ready', status: 'True' }] } },
    ]),
  );
  const masters = new Masters(queue, prng, { nodes, pod: undefined, attachments: [] });
  masters.readsAtOnce = mistakes.readsAtOnce === true;
  const heardMs = new Map(names.map((name) => [name, Array.from({ length: masterCount }, () => 0)]));
  let mounts = 0;
  let isTroubled = true;
  const options = {
    queue,
    prng,
    masters,
    lateness: prng.pick([0, 0.05, 0.4]),
    countsFromAnswer: mistakes.countsFromAnswer === true,
    onHeard(node: string, master: number) {
      heardMs.get(node)![master] = queue.nowMs;
    },
    onMounted(node: string) {
      mounts++;
      const holders = agents.filter(({ mountedFor }) => mountedFor !== undefined).map(({ name }) => name);
      if (holders.length > 1)
        throw new Error(`seed ${seed}: at ${queue.nowMs} ms ${node} mounts what ${holders.join(' and ')} have`);
    },
  };
  const agents = names.map((name) => new Agent(name, options));
  const hastiness = prng.pick([0, 0.005, 0.02]);
  const silentMs = (node: string, master: number) => {
    const heard = heardMs.get(node)!;
    let lastMs = 0;
    for (let id = 0; id < masterCount; id++) if (masters.reaches(master, id)) lastMs = Math.max(lastMs, heard[id]!);
    return queue.nowMs - lastMs;
  };
  const isHasty = () => isTroubled && prng.chance(hastiness);
  for (let id = 0; id < masterCount; id++)
    new Leader(id, { queue, prng, masters, silentMs, isHasty, hasNoMargin: mistakes.hasNoMargin === true });

  // Most seeds inject the worst case: a node is cut off just as its lease is revoked, and its agent may be paused.
  const isCruel = prng.chance(0.7);
  masters.onCommit = (before, now) => {
    if (!isTroubled || !isCruel) return;
    const revoked = agents.find(
      ({ name }) => recordOf(now.nodes[name]!).state === 'revoked' && recordOf(before.nodes[name]!).state !== 'revoked',
    );
    if (!revoked) return;
    // Delays the pause, so that responses in flight still arrive.
    if (prng.chance(0.5)) queue.at(100, () => isTroubled && revoked.pause(60_000));
    for (let id = 0; id < masterCount; id++) revoked.unheardBy.add(id);
  };

  const troubles = troublesOf(prng, masters, agents);
  const trouble = () => {
    if (!isTroubled) return;
    prng.pick(troubles)();
    queue.at(prng.integer(500, 20_000), trouble);
  };
  queue.at(10_000, trouble);
  runUntil(queue, troubledMs);

  isTroubled = false;
  masters.isSlow = false;
  heal(masters, agents);
  runUntil(queue, troubledMs + settleMs);
  const holder = agents.find(({ mountedFor }) => mountedFor !== undefined);
  if (!holder) throw new Error(`seed ${seed}: all are well, and nobody has the volume`);
  if (prng.chance(0.5)) holder.powerOff();
  else cutOff(holder);
  const lostMs = queue.nowMs;
  const hasMoved = () => agents.some((agent) => agent !== holder && agent.mountedFor !== undefined);
  while (!hasMoved() && queue.step(lostMs + promiseMs));
  if (!hasMoved()) throw new Error(`seed ${seed}: the volume of a lost node is nowhere else after ${promiseMs} ms`);
  return { mounts, movedMs: queue.nowMs - lostMs };
}

function runUntil(queue: EventQueue, endMs: number): void {
  while (queue.step(endMs));
}

function cutOff(agent: Agent): void {
  for (let id = 0; id < masterCount; id++) {
    agent.deafTo.add(id);
    agent.unheardBy.add(id);
  }
}

function heal(masters: Masters, agents: readonly Agent[]): void {
  masters.heal();
  masters.elect();
  for (const agent of agents) {
    agent.deafTo.clear();
    agent.unheardBy.clear();
    agent.pause(0);
    agent.powerOn();
  }
}

/** Picks a random subset of the faults for this seed, because all faults together would mask each other. */
function troublesOf(prng: Prng, masters: Masters, agents: readonly Agent[]): (() => void)[] {
  const agent = () => prng.pick(agents);
  const master = () => prng.integer(0, masterCount - 1);
  const all = [
    () => masters.elect(),
    () => masters.cut(master(), master()),
    () => {
      const alone = master();
      for (let id = 0; id < masterCount; id++) if (id !== alone) masters.cut(alone, id);
    },
    () => masters.pause(master(), prng.integer(100, 60_000)),
    () => cutOff(agent()),
    () => {
      const unheard = agent();
      for (let id = 0; id < masterCount; id++) unheard.unheardBy.add(id);
    },
    () => void agent().deafTo.add(master()),
    () => void agent().unheardBy.add(master()),
    () => agent().pause(prng.integer(100, 60_000)),
    () => agent().restart(prng.integer(100, 60_000)),
    () => agent().powerOff(),
  ];
  const chosen = all.filter(() => prng.chance(0.5));
  // Always includes healing, because the cluster would otherwise soon stop making progress.
  return [...chosen, () => heal(masters, agents), () => heal(masters, agents)];
}
