/**
 * Measures the usage of the volumes behind PersistentVolumeClaims. CSI drivers report their own. For other volumes, a
 * separate process queries the file system, so that an unresponsive server blocks that process and not the agent.
 */
import { readlink } from 'node:fs/promises';
import type { Clock } from '../../lib/clock.ts';
import { tryProgram } from '../../lib/process/run-program.ts';
import type { VolumeState, VolumeUsage } from '../volumes/volume-state.ts';
import { type Labels, MetricsText } from './metrics-text.ts';

export interface ClaimUsage {
  readonly namespace: string;
  readonly claim: string;
  readonly state: VolumeState;
}

type Ask = (place: string) => Promise<VolumeUsage | undefined>;
type AskDriver = () => Promise<VolumeState | undefined>;

const ANSWER_WITHIN_MS = 2_000;

export class ClaimVolumes {
  readonly #clock: Clock;
  readonly #ask: Ask;
  readonly #inFlight = new Map<string, Promise<VolumeState | undefined>>();

  constructor(clock: Clock, ask: Ask = statInChildProcess) {
    this.#clock = clock;
    this.#ask = ask;
  }

  /**
   * Returns undefined if the volume does not respond in time, or if neither its driver nor its file system provides a
   * state.
   */
  async state(place: string, askDriver: AskDriver = async () => undefined): Promise<VolumeState | undefined> {
    let answer = this.#inFlight.get(place);
    if (!answer) {
      answer = this.#find(place, askDriver).finally(() => this.#inFlight.delete(place));
      this.#inFlight.set(place, answer);
    }
    return this.#inTime(answer);
  }

  async #find(place: string, askDriver: AskDriver): Promise<VolumeState | undefined> {
    const said = await askDriver().catch(() => undefined);
    if (said?.usage) return said;
    // A symlink points to a device or to a directory on the node's disk, so it has no file system of its own.
    const link = await readlink(place).catch(() => undefined);
    const usage = link === undefined ? await this.#ask(place) : undefined;
    return usage || said?.problem !== undefined ? { ...said, usage } : undefined;
  }

  async #inTime(answer: Promise<VolumeState | undefined>): Promise<VolumeState | undefined> {
    let cancel = () => {};
    const silence = new Promise<undefined>((resolve) => {
      cancel = this.#clock.setTimer(ANSWER_WITHIN_MS, () => resolve(undefined));
    });
    try {
      return await Promise.race([answer, silence]);
    } finally {
      cancel();
    }
  }
}

async function statInChildProcess(place: string): Promise<VolumeUsage | undefined> {
  const timeoutMs = { none: 'callers do not wait for it, and while it hangs no second one starts for the volume' };
  const { code, stdout } = await tryProgram('stat', ['--file-system', '--format=%S %b %f %a %c %d', place], {
    timeoutMs,
  });
  return code === 0 ? readUsage(stdout) : undefined;
}

function readUsage(text: string): VolumeUsage {
  const [blockBytes = 0, blocks = 0, free = 0, available = 0, inodes = 0, inodesFree = 0] = text.split(' ').map(Number);
  return {
    capacityBytes: blocks * blockBytes,
    availableBytes: available * blockBytes,
    usedBytes: (blocks - free) * blockBytes,
    inodes,
    inodesFree,
    inodesUsed: inodes - inodesFree,
  };
}

const series: readonly (readonly [name: string, help: string, field: keyof VolumeUsage])[] = [
  ['capacity_bytes', 'Capacity in bytes of the volume', 'capacityBytes'],
  ['available_bytes', 'Number of available bytes in the volume', 'availableBytes'],
  ['used_bytes', 'Number of used bytes in the volume', 'usedBytes'],
  ['inodes', 'Maximum number of inodes in the volume', 'inodes'],
  ['inodes_free', 'Number of free inodes in the volume', 'inodesFree'],
  ['inodes_used', 'Number of used inodes in the volume', 'inodesUsed'],
];

/** Renders the metrics under kubelet's names. A claim that several pods use appears once. */
export function claimMetrics(claims: readonly ClaimUsage[]): string {
  if (claims.length === 0) return '';
  const text = new MetricsText();
  const unique = new Map(claims.map((one) => [`${one.namespace}/${one.claim}`, one]));
  const labelsOf = ({ namespace, claim }: ClaimUsage): Labels => ({ namespace, persistentvolumeclaim: claim });
  for (const [name, help, field] of series) {
    const samples = [...unique.values()].flatMap((one): (readonly [Labels, number])[] =>
      one.state.usage ? [[labelsOf(one), one.state.usage[field]]] : [],
    );
    text.metric(`kubelet_volume_stats_${name}`, 'gauge', help, samples);
  }
  const judged = [...unique.values()].filter(({ state }) => state.problem !== undefined);
  if (judged.length > 0) {
    const help = 'Abnormal volume health status: 1 if the volume is unhealthy, 0 if it is healthy';
    const samples = judged.map((one) => [labelsOf(one), one.state.problem === '' ? 0 : 1] as const);
    text.metric('kubelet_volume_stats_health_status_abnormal', 'gauge', help, samples);
  }
  return text.toString();
}
