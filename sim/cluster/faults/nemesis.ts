/** Injects the scenario's faults, and records until when each host is impaired. */
import type { Master } from '../master/master.ts';
import type { Host } from '../runtime/host.ts';
import type { World } from '../world.ts';
import { faults } from './index.ts';

const dependentResources = ['pods', 'replicasets', 'persistentvolumeclaims', 'configmaps', 'widgets'];

type Link = readonly [Host, Host];

export class Nemesis {
  readonly #world: World;
  readonly #cuts = new Set<readonly Link[]>();
  readonly #impairedUntilMs = new Map<Host, number>();
  writeFailureChance = 0;
  strikes = 0;
  /** The latest end time of the faults that `lasts` has recorded. */
  endsMs = 0;

  constructor(world: World) {
    this.#world = world;
  }

  begin(): void {
    const { events, prng, scenario } = this.#world;
    events.at(prng.integer(1, 2 * scenario.faultEveryMs), () => {
      this.#strike();
      if (this.#world.isStormy) this.begin();
    });
  }

  /**
   * Called when a user acts or a leader (including the first) is elected. May inject a fault at about the same time,
   * because bugs tend to appear when a fault interrupts work in progress.
   */
  mayInterrupt(): void {
    const { events, prng, scenario } = this.#world;
    if (prng.chance(scenario.coincidence))
      events.at(prng.pick([0, 0, 15, 50, prng.integer(1, 300)]), () => this.#strike());
  }

  /**
   * Called before a user writes an object of this resource. May delay the leader's cache of that resource, or its
   * caches of the dependent resources. Controllers must handle both cases.
   */
  userWrites(resource: string): void {
    const world = this.#world;
    const { prng } = world;
    if (!world.isStormy || !prng.chance(world.scenario.lateChance)) return;
    const leader = world.masters.find(({ isLeader }) => isLeader);
    const late = prng.chance(0.5) ? [resource] : dependentResources.filter((other) => other !== resource);
    if (leader) this.#record(this.delayCaches(leader, late, prng.pick([200, 1_000, 4_000])));
  }

  /** Delays the master's lists and watch events for these resources. Returns a line for the trace. */
  delayCaches(master: Master, resources: Iterable<string>, durationMs: number): string {
    for (const resource of resources) master.lateUntilMs.set(resource, this.#world.events.nowMs + durationMs);
    this.lasts(durationMs, []);
    return `${master.name} has late caches for ${durationMs} ms: ${[...resources].join(', ')}`;
  }

  /** Records a fault that starts now and impairs `victims` for `durationMs`. Calls `end` after that time. */
  lasts(durationMs: number, victims: readonly Host[], end: () => void = () => undefined): void {
    const { events } = this.#world;
    const untilMs = events.nowMs + durationMs;
    this.endsMs = Math.max(this.endsMs, untilMs);
    for (const host of victims)
      this.#impairedUntilMs.set(host, Math.max(untilMs, this.#impairedUntilMs.get(host) ?? 0));
    events.at(durationMs, end);
  }

  cut(durationMs: number, victims: readonly Host[], links: readonly Link[]): void {
    this.#cuts.add(links);
    this.#applyCuts();
    this.lasts(durationMs, victims, () => {
      this.#cuts.delete(links);
      this.#applyCuts();
    });
  }

  /**
   * Whether the host's process is running, and the host was not a victim of a fault in the last `forMs`. Some faults,
   * such as delayed caches, have no victims.
   */
  isHealthy(host: Host, forMs = 0): boolean {
    const untilMs = this.#impairedUntilMs.get(host) ?? Number.NEGATIVE_INFINITY;
    return host.lane !== undefined && untilMs + forMs <= this.#world.events.nowMs;
  }

  #applyCuts(): void {
    const { network } = this.#world;
    network.healLinks();
    for (const links of this.#cuts) for (const [one, other] of links) network.cutBoth(one.id, other.id);
  }

  #strike(): void {
    const world = this.#world;
    const done = world.isStormy ? faults[world.prng.pick(world.scenario.faults)]!(world) : undefined;
    if (done !== undefined) this.#record(done);
  }

  #record(fault: string): void {
    this.strikes++;
    this.#world.note(() => `FAULT ${fault}`);
  }
}
