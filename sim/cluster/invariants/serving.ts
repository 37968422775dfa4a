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
const gone = 410;
const watched: readonly GroupVersionResource[] = [resources.pods, resources.leases];

/** A client's watch of one resource on one master. It resumes after every error, and after a restart of the master. */
interface Watcher {
  readonly what: string;
  readonly master: Master;
  readonly resource: GroupVersionResource;
  /** The revision of every change of the resource. */
  readonly revisions: readonly number[];
  /** The index in `revisions` of the change that must be delivered next. */
  next: number;
  /** The revision to resume from, or undefined to start at the present. */
  seen: number | undefined;
  /** Whether the watch is open and has delivered every change that is at least two seconds old. */
  isCurrent: boolean;
}

export class Watches {
  readonly #world: World;
  readonly #watchers: Watcher[];

  constructor(world: World) {
    this.#world = world;
    this.#watchers = watched.flatMap((resource) => {
      const revisions: number[] = [];
      world.history.on(resource, ({ revision }) => revisions.push(revision));
      return world.masters.map((master) => {
        const what = `the watch of ${resource.resource} on ${master.name}`;
        return { what, master, resource, revisions, next: 0, seen: undefined, isCurrent: false };
      });
    });
  }

  /** Describes the watches that are closed or behind. */
  lagging(): string[] {
    return this.#watchers.filter(({ isCurrent }) => !isCurrent).map(({ what }) => what);
  }

  /**
   * Starts the watchers inside the master's process, so they can always reach it, and a pause of the process does not
   * count as staleness.
   */
  start(master: Master, client: ApiClient): void {
    for (const watcher of this.#watchers)
      if (watcher.master === master) this.#keepWatching(watcher, client).catch((error) => this.#world.fail(error));
  }

  async #keepWatching(watcher: Watcher, client: ApiClient): Promise<void> {
    for (; ; await sleep(1_000)) {
      watcher.isCurrent = false;
      const timer = this.#checkStaleness(watcher);
      try {
        await this.#watch(watcher, client);
      } catch (error) {
        if (!(error instanceof ApiError)) throw error;
        if (error.code === gone) watcher.seen = undefined;
      }
      watcher.isCurrent = false;
      clearInterval(timer);
    }
  }

  #checkStaleness(watcher: Watcher): NodeJS.Timeout {
    /** The number of changes that existed at each second since the watch was opened. */
    const counts: number[] = [];
    return setInterval(() => {
      const { what, revisions, next } = watcher;
      counts.push(revisions.length);
      watcher.isCurrent = next >= (counts.at(-3) ?? Number.POSITIVE_INFINITY);
      if (next < (counts.at(-1 - maxStaleSeconds) ?? 0))
        this.#world.violation(
          'stale watch',
          `${what} is open, and lacks revision ${revisions[next]} for ${maxStaleSeconds} s`,
        );
    }, 1_000);
  }

  async #watch(watcher: Watcher, client: ApiClient): Promise<void> {
    const { what, resource, revisions } = watcher;
    if (watcher.seen === undefined) [watcher.seen, watcher.next] = [this.#world.history.revision, revisions.length];
    for await (const event of client.watch(resource, { resourceVersion: String(watcher.seen) })) {
      if (event.type === 'ERROR') {
        if (event.object.code === gone) watcher.seen = undefined;
        return;
      }
      const revision = Number(event.object.metadata?.resourceVersion);
      const due = revisions[watcher.next] ?? Number.POSITIVE_INFINITY;
      if (event.type === 'BOOKMARK' ? revision >= due : revision !== due)
        this.#world.violation('watch order', `${what} reports revision ${revision}, and ${due} is next`);
      watcher.seen = revision;
      if (event.type !== 'BOOKMARK') watcher.next++;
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
      const counts = isWritable && others.every((other) => nemesis.isHealthy(other));
      const isDead = !master.lane || others.every((other) => world.isCut(other, master));
      deadSeconds = counts && isDead && isEndpointReady(master) ? deadSeconds + 1 : 0;
      if (deadSeconds > maxDeadSeconds)
        world.violation(
          'dead endpoint',
          `${master.name} has been down or cut off for ${maxDeadSeconds} s, and its endpoint is ready`,
        );
    });
  }
}
