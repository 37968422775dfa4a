/**
 * Simulates waits and wakeups between a lane and its log writer on a busy kernel. A notification may arrive late enough
 * to end the next wait instead, and a wait may end spuriously.
 */
import type { Prng } from '../../src/lib/prng.ts';
import type { Futex } from '../../src/raft/log-mailbox.ts';
import type { Lane } from './lane.ts';

const lateChance = 0.1;
const spuriousChance = 0.05;
const maxLateMs = 2;

export class SimulatedFutex {
  readonly ofLane: Futex;
  readonly ofWriter: Futex;
  #wakeLane: ((result: string) => void) | undefined;

  /**
   * `runWriter` lets the simulated log writer run. Its argument is true if the lane is blocked waiting for the writer.
   */
  constructor(lane: Lane, prng: Prng, runWriter: (isAwaited: boolean) => void) {
    const lateMs = () => (prng.chance(lateChance) ? prng.float() * maxLateMs : 0);
    const wakeLane = (afterMs: number) => lane.at(afterMs, () => this.#wakeLane?.('ok'));
    const wakeWriter = (afterMs: number) => lane.device(afterMs, () => runWriter(false));
    this.ofLane = {
      wait: (words, index, value) => {
        if (prng.chance(spuriousChance)) return 'ok';
        runWriter(prng.chance(0.5));
        return words[index] === (value | 0) ? 'timed-out' : 'ok';
      },
      waitAsync: (words, index, value) => {
        if (words[index] !== (value | 0)) return { value: 'not-equal' };
        if (prng.chance(spuriousChance)) wakeLane(prng.float() * maxLateMs);
        const woken = new Promise<string>((resolve) => {
          this.#wakeLane = resolve;
        });
        return { value: woken };
      },
      notify: () => {
        wakeWriter(lateMs());
        if (prng.chance(spuriousChance)) wakeWriter(prng.float() * maxLateMs);
      },
    };
    this.ofWriter = { ...this.ofLane, notify: () => wakeLane(lateMs()) };
  }
}
