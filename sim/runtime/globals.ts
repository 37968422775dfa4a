/**
 * During a run, this JavaScript thread's timers and clocks are those of the current lane, so production code runs
 * unmodified. A run is one synchronous call, so no other code can interleave. The real timers and clocks apply again
 * when it ends.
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
    // As in Node.js, the minimum delay is one millisecond.
    const afterMs = Math.max(1, delayMs);
    this.#lane = lane();
    this.#callback = callback;
    this.#args = args;
    this.#repeatMs = repeats ? afterMs : undefined;
    this.#lane.after(afterMs, this.#fire);
  }

  #elapsed(): void {
    if (this.cleared) return;
    // Schedules the next tick first, so that the callback can clear it.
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
  // Reports an exception in the callback as a failure of the simulated process, not of the simulator's thread.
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
 * Replaces the globals permanently, once per JavaScript thread. Each replacement checks whether a run is active.
 * Swapping them for every run would make V8 discard all compiled code that assumes constant globals.
 */
function install(): void {
  if (installed) return;
  installed = true;
  const scope = globalThis as unknown as Record<string, (...args: unknown[]) => unknown>;
  for (const [name, inRun] of Object.entries(simulated) as [string, (...args: unknown[]) => unknown][]) {
    const real = scope[name]!;
    const chosen = (...args: unknown[]) => (simulating ? inRun(...args) : real(...args));
    // Copies the properties, because promisify() looks up a timer's promise variant there.
    scope[name] = Object.defineProperties(chosen, Object.getOwnPropertyDescriptors(real));
  }
  const { performance } = globalThis;
  const realMonotonic = performance.now.bind(performance);
  performance.now = () => (simulating ? lane().monotonicMs() : realMonotonic());
  // Replaces the getter that Node.js defines, which would run on every access.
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

/** Runs pending microtasks until none remain. Node.js has no public API for doing so synchronously. */
export const drainMicrotasks: () => void = (() => {
  setFlagsFromString('--allow-natives-syntax');
  return new Function('%PerformMicrotaskCheckpoint()') as () => void;
})();

/** Must be called directly from the event loop, not from a promise callback, where microtasks cannot be drained. */
export function withSimulatedGlobals<T>(withStacks: boolean, run: () => T, random?: () => number): T {
  install();
  seededRandom = random;
  const keptStacks = Error.stackTraceLimit;
  // Errors are frequent in a simulation, and capturing their stacks would be a large part of its cost.
  if (!withStacks) Error.stackTraceLimit = 0;
  simulating = true;
  try {
    return run();
  } finally {
    simulating = false;
    Error.stackTraceLimit = keptStacks;
  }
}
