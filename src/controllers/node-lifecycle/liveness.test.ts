import { expect, it } from 'vitest';
import { Liveness } from './liveness.ts';

const graceMs = 10_000;
const never = -1;

/** A leader that starts at time 0. Its nodes are numbered. */
class Leader {
  /** When each node was first considered lost. */
  readonly lostAtMs = new Map<number, number>();
  readonly #liveness = new Liveness(graceMs);
  readonly #nodes: string[];
  #nowMs = 0;

  constructor(nodes: number) {
    this.#nodes = Array.from({ length: nodes }, (_, index) => `node-${index}`);
  }

  /**
   * Polls heartbeats every `roundMs`. `heardAtMs` returns the time of the node's last heartbeat, as that poll sees it.
   */
  run(untilMs: number, heardAtMs: (node: number, nowMs: number) => number, roundMs = 1_000): this {
    while (this.#nowMs + roundMs <= untilMs) {
      this.#nowMs += roundMs;
      const agesMs = this.#nodes
        .map((_, node) => heardAtMs(node, this.#nowMs))
        .map((atMs) => (atMs === never ? never : this.#nowMs - atMs));
      this.#liveness.observe(this.#nodes, agesMs, this.#nowMs);
      this.#nodes.forEach((name, node) => {
        if (this.#liveness.silentMs(name) > graceMs && !this.lostAtMs.has(node)) this.lostAtMs.set(node, this.#nowMs);
      });
    }
    return this;
  }
}

const healthy = (_node: number, nowMs: number) => nowMs;
const dieAt = (atMs: number, count: number) => (node: number, nowMs: number) =>
  node < count ? Math.min(atMs, nowMs) : nowMs;

it.each([
  [1, 1],
  [9, 9],
  [1, 1_000],
  [500, 1_000],
])('declares %i of %i nodes lost at the first poll after the grace period', (dead, nodes) => {
  const { lostAtMs } = new Leader(nodes).run(60_000, dieAt(20_000, dead));
  expect([...lostAtMs.values()]).toEqual(Array(dead).fill(31_000));
});

it('detects a dead node even if every heartbeat poll waits for a frozen master', () => {
  expect([...new Leader(3).run(60_000, dieAt(20_000, 1), 2_000).lostAtMs]).toEqual([[0, 32_000]]);
});

it("does not count the leader's stalls as silence, because heartbeats then wait unread", () => {
  const leader = new Leader(3).run(20_000, healthy).run(35_000, () => 20_000, 4_500);
  expect(leader.run(60_000, healthy).lostAtMs.size).toBe(0);
});

it('declares no node lost while the only master that receives its heartbeats stalls', () => {
  const onlyByFollower = (_node: number, nowMs: number) => (nowMs > 20_000 && nowMs < 29_000 ? never : nowMs);
  expect(new Leader(3).run(60_000, onlyByFollower).lostAtMs.size).toBe(0);
});

it('extends the grace period while agents keep reconnecting after a restart of all masters, and then detects the dead node', () => {
  const reconnecting = (node: number, nowMs: number) => (node > 0 && nowMs >= 15_000 + node * 100 ? nowMs : never);
  expect([...new Leader(1_000).run(200_000, reconnecting).lostAtMs]).toEqual([[0, 124_000]]);
});

it('extends the grace period to a minute when most nodes fall silent together', () => {
  const { lostAtMs } = new Leader(100).run(100_000, dieAt(20_000, 90));
  expect([...lostAtMs.values()]).toEqual(Array(90).fill(81_000));
});

it('does not extend the grace period for nodes that have long been dead', () => {
  const { lostAtMs } = new Leader(100).run(200_000, (node, nowMs) =>
    node < 90 ? never : dieAt(100_000, 91)(node, nowMs),
  );
  expect(lostAtMs.get(90)).toBe(111_000);
});

it('detects a dead node after five minutes even while other nodes keep flapping', () => {
  const flapping = (node: number, nowMs: number) =>
    node === 0 || node > 20 ? dieAt(20_000, 1)(node, nowMs) : nowMs - (nowMs % 8_000);
  expect([...new Leader(100).run(400_000, flapping).lostAtMs]).toEqual([[0, 321_000]]);
});

it('declares no node lost too early when all nodes fall silent and their heartbeats were a whole grace period apart', () => {
  const liveness = new Liveness(10_000);
  const nodes = Array.from({ length: 1_000 }, (_, index) => `node-${index}`);
  // The nodes' heartbeats are due one after the other, and none arrives.
  for (let nowMs = 0; nowMs < 30_000; nowMs += 250) {
    const agesMs = nodes.map((_, index) => Math.max(0, nowMs - 10 * index));
    liveness.observe(nodes, agesMs, nowMs);
    expect(liveness.silentMs('node-0')).toBeLessThanOrEqual(10_000);
  }
});
