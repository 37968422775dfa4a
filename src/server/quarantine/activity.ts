/**
 * Shared memory in which the API thread shows the watchdog what it is running. It can be read even while that thread is
 * stuck in native code.
 *
 *     6 × int32   see `word`
 *     bytes       the subject's fields and the object's uid, separated by slashes, which no name contains
 */
import type { Subject } from './record.ts';

const word = { turn: 0, isActive: 1, version: 2, length: 3, heapUsedMiB: 4, reports: 5 } as const;
const headerBytes = 24;
const textBytes = 2_048;

/** The global function through which the watchdog interrupts the API thread. */
export const interruptName = 'trimast.watchdog.interrupt';

/**
 * Encodes the subject as text for shared memory. `objectUid` distinguishes the pods of one workload, so that their work
 * is not summed.
 */
export function encodeSubject(subject: Subject, objectUid: string): string {
  const { loop, group, version, resource, namespace, name, uid, generation } = subject;
  return `${loop}/${group}/${version}/${resource}/${namespace}/${name}/${uid}/${generation}/${objectUid}`;
}

export function decodeSubject(text: string): Subject {
  const [loop = '', group = '', version = '', resource = '', namespace = '', name = '', uid = '', generation] =
    text.split('/');
  return { loop, group, version, resource, namespace, name, uid, generation: Number(generation) || 0 };
}

export class Activity {
  readonly memory: SharedArrayBuffer;
  readonly #words: Int32Array;
  readonly #text: Buffer;
  #written: string | undefined;

  constructor(memory = new SharedArrayBuffer(headerBytes + textBytes)) {
    this.memory = memory;
    this.#words = new Int32Array(memory, 0, headerBytes / 4);
    this.#text = Buffer.from(memory, headerBytes);
  }

  /** Changes after each turn of the event loop in which a loop worked on an object. */
  get turn(): number {
    return Atomics.load(this.#words, word.turn);
  }

  endTurn(): void {
    Atomics.add(this.#words, word.turn, 1);
  }

  /** The API thread's heap usage, sampled periodically when a loop begins work in a turn. */
  get heapUsedBytes(): number {
    return Atomics.load(this.#words, word.heapUsedMiB) * 2 ** 20;
  }

  set heapUsedBytes(bytes: number) {
    Atomics.store(this.#words, word.heapUsedMiB, bytes / 2 ** 20);
  }

  show(text: string | undefined): void {
    if (text !== undefined && text !== this.#written) {
      // The version is odd while the text changes.
      Atomics.add(this.#words, word.version, 1);
      Atomics.store(this.#words, word.length, this.#text.write(text));
      Atomics.add(this.#words, word.version, 1);
      this.#written = text;
    }
    Atomics.store(this.#words, word.isActive, text === undefined ? 0 : 1);
  }

  /** Returns the current subject, or undefined if there is none or it changed during the read. */
  read(): string | undefined {
    const version = Atomics.load(this.#words, word.version);
    if (version % 2 !== 0 || Atomics.load(this.#words, word.isActive) === 0) return undefined;
    const text = this.#text.toString('utf8', 0, Atomics.load(this.#words, word.length));
    return Atomics.load(this.#words, word.version) === version ? text : undefined;
  }

  /** How many fatal verdicts the watchdog has finished reporting. */
  get reports(): number {
    return Atomics.load(this.#words, word.reports);
  }

  reported(): void {
    Atomics.add(this.#words, word.reports, 1);
    Atomics.notify(this.#words, word.reports);
  }

  /** Blocks the calling thread until {@link reports} differs from `before`, or the timeout expires. */
  awaitReport(before: number, timeoutMs: number): void {
    const untilMs = performance.now() + timeoutMs;
    while (this.reports === before && performance.now() < untilMs)
      Atomics.wait(this.#words, word.reports, before, untilMs - performance.now());
  }
}
