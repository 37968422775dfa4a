/** Network faults between the masters of a local cluster, applied inside each master's network namespace. */
import { dirname } from 'node:path';
import type { Link, LinkShape } from '../../chaos/types.ts';
import { namespacePath } from '../host/namespaces.ts';
import { run } from '../host/run.ts';
import type { Cluster, Member } from '../local-cluster/topology.ts';
import { delayLink, type LinkDelay, type LinkDelayOptions } from './link-delay.ts';
import { type DroppedSource, renderLinkRules } from './link-rules.ts';

const device = 'eth0';
/** The kernel's default for `gso_max_segs`. */
const defaultSegments = 65_535;

interface State {
  readonly master: Member;
  sources: readonly DroppedSource[];
  appliedRules: string;
  segments: number;
  shape?: LinkShape | undefined;
  delay?: LinkDelay | undefined;
}

export class Links {
  readonly #states: ReadonlyMap<string, State>;
  readonly #toolDir: LinkDelayOptions['toolDir'];

  constructor(masters: readonly Member[], toolDir: string);
  /** @deprecated Pass the masters and a directory. The relay is built next to the file that `relayProgram` returns. */
  constructor(cluster: Cluster, masters: readonly Member[], relayProgram: () => Promise<string>);
  constructor(...given: [readonly Member[], string] | [Cluster, readonly Member[], () => Promise<string>]) {
    const [masters, toolDir] = given.length === 2 ? given : [given[1], async () => dirname(await given[2]())];
    this.#toolDir = toolDir;
    const healthy = { sources: [], appliedRules: renderLinkRules([], undefined), segments: defaultSegments };
    this.#states = new Map(masters.map((master) => [master.name, { master, ...healthy }]));
  }

  /** Replaces the set of blocked links. */
  async block(links: readonly Link[]): Promise<void> {
    await Promise.all(
      [...this.#states].map(async ([name, state]) => {
        state.sources = links
          .filter(({ to }) => to === name)
          .map((link) => ({ ...link, address: this.#states.get(link.from)!.master.address }));
        const limited = links.some(({ from, mtuBytes }) => from === name && mtuBytes !== undefined);
        await limitSegments(state, limited ? 1 : defaultSegments);
        await applyRules(state);
      }),
    );
  }

  async shape(master: string, shape: LinkShape | undefined): Promise<void> {
    const state = this.#states.get(master)!;
    state.shape = shape;
    await applyRules(state);
    await state.delay?.remove();
    state.delay = undefined;
    if (!shape?.delayMs) return;
    state.delay = await delayLink({
      ...shape,
      delayMs: shape.delayMs,
      namespacePath: namespacePath(state.master.namespace!),
      device,
      toolDir: this.#toolDir,
    });
  }
}

async function applyRules(state: State): Promise<void> {
  const rules = renderLinkRules(state.sources, state.shape);
  if (rules === state.appliedRules) return;
  await inNamespace(state.master, ['nft', '-f', '-'], rules);
  state.appliedRules = rules;
}

/**
 * Limits the TCP segments per packet. A veth pair passes many segments as one large packet, but an MTU fault must see
 * packets of the size that a wire would carry.
 */
async function limitSegments(state: State, segments: number): Promise<void> {
  if (segments === state.segments) return;
  await inNamespace(state.master, ['ip', 'link', 'set', device, 'gso_max_segs', String(segments)]);
  state.segments = segments;
}

async function inNamespace(member: Member, command: readonly string[], input?: string): Promise<void> {
  await run('nsenter', [`--net=${namespacePath(member.namespace!)}`, ...command], input);
}
