/**
 * Records which machines answer for addresses on a cluster's link, and when, as seen by another machine on that link.
 */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { resolve } from 'node:path';

export interface Answer {
  readonly atMs: number;
  readonly address: string;
  readonly mac: string;
}

/** Answers from one machine that are at most this far apart count as one continuous period. */
const stretchMs = 1_000;

interface Stretch {
  readonly mac: string;
  readonly fromMs: number;
  toMs: number;
}

/**
 * Returns the longest time in which two machines answered for one address, and the longest gap between two answers for
 * one address.
 */
export function longest(answers: readonly Answer[]): { bothMs: number; noneMs: number } {
  let [bothMs, noneMs] = [0, 0];
  for (const address of new Set(answers.map((answer) => answer.address))) {
    const own = answers.filter((answer) => answer.address === address);
    own.forEach(({ atMs }, i) => {
      noneMs = Math.max(noneMs, i === 0 ? 0 : atMs - own[i - 1]!.atMs);
    });
    const stretches: Stretch[] = [];
    for (const { mac, atMs } of own) {
      const last = stretches.findLast((one) => one.mac === mac);
      if (last && atMs - last.toMs <= stretchMs) last.toMs = atMs;
      else stretches.push({ mac, fromMs: atMs, toMs: atMs });
    }
    for (const [i, one] of stretches.entries())
      for (const other of stretches.slice(i + 1))
        if (one.mac !== other.mac)
          bothMs = Math.max(bothMs, Math.min(one.toMs, other.toMs) - Math.max(one.fromMs, other.fromMs));
  }
  return { bothMs, noneMs };
}

/** An observer on the link, in its own network namespace. */
export class LinkWatch {
  readonly #namespace: string;
  readonly #child: ChildProcess;
  readonly #answers: Answer[] = [];

  /** Creates the namespace on `bridge` and starts probing `addresses`. `ownAddress` must be unused on the link. */
  constructor(bridge: string, ownAddress: string, addresses: readonly string[]) {
    this.#namespace = `${bridge}-watch`;
    const ip = (line: string) => execFileSync('ip', line.split(' '));
    ip(`netns add ${this.#namespace}`);
    ip(`link add ${bridge}watch type veth peer name eth0 netns ${this.#namespace}`);
    ip(`link set ${bridge}watch master ${bridge} up`);
    ip(`-n ${this.#namespace} link set eth0 up`);
    const program = resolve(import.meta.dirname, 'who-answers.pl');
    const inside = ['netns', 'exec', this.#namespace, 'perl', program, 'eth0', ownAddress, ...addresses];
    this.#child = spawn('ip', inside, { stdio: ['pipe', 'pipe', 'inherit'] });
    let rest = '';
    this.#child.stdout!.setEncoding('utf8').on('data', (text: string) => {
      const lines = (rest + text).split('\n');
      rest = lines.pop()!;
      for (const line of lines) {
        const [atMs, address, mac] = line.split(' ');
        if (mac) this.#answers.push({ atMs: Number(atMs), address: address!, mac });
      }
    });
  }

  since(fromMs: number): Answer[] {
    return this.#answers.slice(this.#answers.findLastIndex(({ atMs }) => atMs < fromMs) + 1);
  }

  /** Returns the MAC addresses of the machines that have answered for an address within the last `withinMs`. */
  answering(address: string, withinMs: number): string[] {
    const recent = this.since(Date.now() - withinMs).filter((answer) => answer.address === address);
    return [...new Set(recent.map(({ mac }) => mac))];
  }

  stop(): void {
    this.#child.kill();
    execFileSync('ip', ['netns', 'delete', this.#namespace]);
  }
}
