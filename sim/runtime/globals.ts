/**
 * While a run lasts, timers and clocks of this JavaScript thread are those of the lane whose turn it is, so that production code
 * runs as it is. A run is one synchronous call: nothing else can get in between, and everything is put back at its end.
 */
import { setFlagsFromString } from 'node:v8';
import { assert } from '../../src/lib/assert.ts';
import { currentLane, type Lane } from './lane.ts';

class SimulatedTimer {
  cleared = false;
  readonly #lane: Lane;
  readonly #callback: (...args: unknown[]) => void;
  readonly #args: readonly unknown[];
  readonly #repeatMs: number | undefined;
  readonly #fire = (): void => this.#elapsed();

  constructor(callback: (...args: unknown[]) => void, delayMs: number, repeats: boolean, args: readonly unknown[]) {
    // As in Node.js, none is shorter than a millisecond.
    const afterMs = Math.max(1, delayMs);
    this.#lane = lane();
    this.#callback = callback;
    this.#args = args;
    this.#repeatMs = repeats ? afterMs : undefined;
    this.#lane.after(afterMs, this.#fire);
  }

  #elapsed(): void {
    if (this.cleared) return;
    // The next one first, so that the callback may clear it.
    if (this.#repeatMs !== undefined) this.#lane.after(this.#repeatMs, this.#fire);
    this.#callback(...this.#args);
  }

  ref(): this {
    return this;
  }

  unref(): this {
    return this;
  }

  hasRef(): boolean {
    return true;
  }

  [Symbol.dispose](): void {
    this.cleared = true;
  }
}

function lane(): Lane {
  const found = currentLane();
  assert(found, 'a timer or clock was used outside of a simulated process');
  return found;
}

const clear = (timer: { cleared: boolean } | undefined): void => {
  if (timer) timer.cleared = true;
};

const simulated = {
  setTimeout: (callback: () => void, delayMs = 0, ...args: unknown[]) =>
    new SimulatedTimer(callback, delayMs, false, args),
  setInterval: (callback: () => void, delayMs = 0, ...args: unknown[]) =>
    new SimulatedTimer(callback, delayMs, true, args),
  setImmediate: (callback: (...args: unknown[]) => void, ...args: unknown[]) => {
    const immediate = { cleared: false };
    lane().soon(() => {
      if (!immediate.cleared) callback(...args);
    });
    return immediate;
  },
  // An exception belongs to the simulated process, not to the simulator's thread.
  queueMicrotask: (callback: () => void) => {
    const owner = lane();
    Promise.resolve()
      .then(callback)
      .catch((error: unknown) => owner.owner.failed(owner, error));
  },
  clearTimeout: clear,
  clearInterval: clear,
  clearImmediate: clear,
};

let simulating = false;
let seededRandom: (() => number) | undefined;
let installed = false;

/**
 * Once per JavaScript thread, for good: each global asks whether a run is going on. Putting them in place for every run would make the
 * engine throw away, every time, all compiled code that relies on globals staying what they are.
 */
function install(): void {
  if (installed) return;
  installed = true;
  const scope = globalThis as unknown as Record<string, (...args: unknown[]) => unknown>;
  for (const [name, inRun] of Object.entries(simulated) as [string, (...args: unknown[]) => unknown][]) {
    const real = scope[name]!;
    const chosen = (...args: unknown[]) => (simulating ? inRun(...args) : real(...args));
    // promisify() finds its variant of a timer there.
    scope[name] = Object.defineProperties(chosen, Object.getOwnPropertyDescriptors(real));
  }
  const { performance } = globalThis;
  const realMonotonic = performance.now.bind(performance);
  performance.now = () => (simulating ? lane().monotonicMs() : realMonotonic());
  // Node.js has a getter there, which would run at every use.
  Object.defineProperty(globalThis, 'performance', { value: performance, configurable: true });
  const realNow = Date.now;
  Date.now = () => (simulating ? Math.floor(lane().wallMs()) : realNow());
  const realRandom = Math.random;
  Math.random = () => {
    if (!simulating) return realRandom();
    if (!seededRandom) throw new Error('randomness that no seed decides');
    return seededRandom();
  };
}

/** Runs what promises have made ready, until nothing is. Node.js has no public call for it within one turn. */
export const drainMicrotasks: () => void = (() => {
  setFlagsFromString('--allow-natives-syntax');
  return new Function('%PerformMicrotaskCheckpoint()') as () => void;
})();

/** Must be called from a plain turn of the event loop, not from a promise's callback: only there can promises be drained. */
export function withSimulatedGlobals<T>(withStacks: boolean, run: () => T, random?: () => number): T {
  install();
  seededRandom = random;
  const keptStacks = Error.stackTraceLimit;
  // Errors are part of the work here, and their stacks would be a good part of its cost.
  if (!withStacks) Error.stackTraceLimit = 0;
  simulating = true;
  try {
    return run();
  } finally {
    simulating = false;
    Error.stackTraceLimit = keptStacks;
  }
}
