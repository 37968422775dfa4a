/**
 * The simulated globals that the control plane and the agent need, in addition to the timers and clocks in
 * `sim/runtime/globals.ts`.
 */
import crypto from 'node:crypto';
import { getEventListeners } from 'node:events';
import { syncBuiltinESMExports } from 'node:module';
import { currentLane, type Lane } from '../../runtime/lane.ts';

/** Returns a proxy that forwards to a separate instance of `create()` for each simulated process. */
function perProcess<T extends object>(create: () => T): T {
  const instances = new WeakMap<Lane, T>();
  return new Proxy({} as T, {
    get(_, name) {
      const lane = currentLane()!;
      const instance = instances.get(lane) ?? create();
      instances.set(lane, instance);
      const value: unknown = Reflect.get(instance, name);
      return typeof value === 'function' ? value.bind(instance) : value;
    },
  });
}

/** Replaces a method for calls from simulated processes. Other callers still get the real method. */
function simulate(owner: object, name: string, simulated: (...args: never[]) => unknown): void {
  const real = Reflect.get(owner, name) as (...args: unknown[]) => unknown;
  Reflect.set(owner, name, (...args: never[]) => (currentLane() ? simulated(...args) : real.apply(owner, args)));
}

const randomHex = () => (2 ** 32 + Math.floor(Math.random() * 2 ** 32)).toString(16).slice(1);

function randomUuid(): string {
  const [a, b, c, d] = [randomHex(), randomHex(), randomHex(), randomHex()];
  return `${a}-${b.slice(0, 4)}-4${b.slice(5)}-8${c.slice(1, 4)}-${c.slice(4)}${d}`;
}

const combinedSignals: AbortSignal[] = [];

/**
 * Lets a finished run be garbage-collected. Node.js retains a signal from `AbortSignal.any` while it has listeners, and
 * with it the whole simulated process, which never aborts its signals when it is killed.
 */
export function releaseSignals(): void {
  for (const signal of combinedSignals.splice(0))
    for (const listener of getEventListeners(signal, 'abort')) signal.removeEventListener('abort', listener as never);
}

export function installClusterGlobals(): void {
  const any = AbortSignal.any.bind(AbortSignal);
  simulate(AbortSignal, 'any', (sources: AbortSignal[]) => {
    const signal = any(sources);
    combinedSignals.push(signal);
    return signal;
  });
  Object.assign(globalThis, { perProcess });
  simulate(process, 'nextTick', (run: (...args: unknown[]) => void, ...args: unknown[]) => setImmediate(run, ...args));
  simulate(process, 'threadCpuUsage', () => ({ user: 0, system: 0 }));
  simulate(performance, 'eventLoopUtilization', () => ({ idle: 0, active: 0, utilization: 0 }));
  simulate(crypto, 'randomUUID', randomUuid);
  simulate(crypto, 'randomInt', (limit: number) => Math.floor(Math.random() * limit));
  simulate(crypto, 'randomBytes', (length: number) => Buffer.from(Array.from({ length }, () => Math.random() * 256)));
  syncBuiltinESMExports();
}
