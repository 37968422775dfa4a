/**
 * Checks what clients see when a master fails: no watch skips an event or goes silently stale, and a dead master's
 * endpoint does not stay ready.
 */
import type { EndpointSlice } from '../../../src/api/generated/types/discovery-v1.ts';
import { ApiError } from '../../../src/api/status.ts';
import { type GroupVersionResource, resources } from '../../../src/api/types.ts';
import type { ApiClient } from '../../../src/client/types.ts';
import type { Master } from '../master/master.ts';
import { sleep } from '../runtime/host.ts';
import type { World } from '../world.ts';

const maxStaleSeconds = 10;
const maxDeadSeconds = 8;
const watched: readonly GroupVersionResource[] = [resources.pods, resources.leases];

export class Watches {
  readonly #world: World;
  /** The revision of every change of each watched resource. */
  readonly #revisions = new Map(watched.map((resource) => [resource, [] as number[]]));

  constructor(world: World) {
    this.#world = world;
    for (const [resource, revisions] of this.#revisions)
      world.history.on(resource, ({ revision }) => revisions.push(revision));
  }

  /**
   * Starts the watchers inside the master's process, so they can always reach it, and a pause of the process does not
   * count as staleness.
   */
  start(master: Master, client: ApiClient): void {
    for (const resource of watched) this.#watch(master, client, resource).catch((error) => this.#world.fail(error));
  }

  async #watch({ name }: Master, client: ApiClient, resource: GroupVersionResource): Promise<void> {
    const revisions = this.#revisions.get(resource)!;
    const what = `the watch of ${resource.resource} on ${name}`;
    for (; ; await sleep(1_000)) {
      let next = revisions.length;
      let staleSeconds = 0;
      const timer = setInterval(() => {
        staleSeconds = next < revisions.length ? staleSeconds + 1 : 0;
        if (staleSeconds > maxStaleSeconds)
          this.#world.violation(
            'stale watch',
            `${what} is open, and lacks revision ${revisions[next]} for ${maxStaleSeconds} s`,
          );
      }, 1_000);
      try {
        for await (const event of client.watch(resource, { resourceVersion: String(this.#world.history.revision) })) {
          if (event.type === 'ERROR') break;
          const revision = Number(event.object.metadata?.resourceVersion);
          const due = revisions[next] ?? Number.POSITIVE_INFINITY;
          if (event.type === 'BOOKMARK' ? revision >= due : revision !== due)
            this.#world.violation('watch order', `${what} reports revision ${revision}, and ${due} is next`);
          if (event.type === 'BOOKMARK') continue;
          next++;
          staleSeconds = 0;
        }
      } catch (error) {
        if (!(error instanceof ApiError)) throw error;
      }
      clearInterval(timer);
    }
  }
}

export function isEndpointReady({ world, address }: Master): boolean {
  const slice = world.history.get<EndpointSlice>(resources.endpointSlices, 'default/kubernetes');
  return slice?.endpoints?.find(({ addresses }) => addresses[0] === address)?.conditions?.ready === true;
}

export function checkEndpoints(world: World): void {
  const { masters, nemesis } = world;
  for (const master of masters) {
    let deadSeconds = 0;
    world.every(1_000, () => {
      const others = masters.filter((other) => other !== master);
      const isWritable = nemesis.writeFailureChance === 0 && others.some(({ isLeader }) => isLeader);
      const counts = isWritable && others.every((other) => nemesis.isHealthy(other) && !world.isCut(other, master));
      deadSeconds = counts && !master.lane && isEndpointReady(master) ? deadSeconds + 1 : 0;
      if (deadSeconds > maxDeadSeconds)
        world.violation(
          'dead endpoint',
          `${master.name} has been down for ${maxDeadSeconds} s, and its endpoint is ready`,
        );
    });
  }
}
