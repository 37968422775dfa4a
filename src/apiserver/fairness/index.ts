/**
 * API priority and fairness. Each request matches a FlowSchema, which names a priority level. At an exempt level, the
 * request runs at once. At a limited level, it runs if the level has or can borrow free seats and no other request is
 * waiting. Otherwise it waits in one of the level's queues or is rejected with 429.
 */
import { ApiError } from '../../api/status.ts';
import type { Clock } from '../../lib/clock.ts';
import type { Store } from '../../store/types.ts';
import { FollowedKind } from '../followed-kind.ts';
import type { RequestInfo } from '../http/request-info.ts';
import { readVerbs, terminated } from '../metrics/request-metrics.ts';
import type { UserInfo } from '../types.ts';
import { defaultConfig, flowSchemas, priorityLevels } from './default-config.ts';
import { limitsOf } from './limits.ts';
import { distinguisher, inOrder, matches } from './match.ts';
import { dispatched, observeLevels, readsInQueue, rejected, waited, writesInQueue } from './metrics.ts';
import { PriorityLevel, type Waiting } from './priority-level.ts';
import type { FlowSchema, PriorityLevelConfiguration } from './types.ts';

/** The default total number of seats: the sum of kube-apiserver's two default in-flight limits (400 and 200). */
const defaultSeats = 600;
/** The longest wait in a queue: a quarter of kube-apiserver's request timeout. */
const maxWaitMs = 15_000;
const retrySeconds = 1;

export interface FairnessOptions {
  readonly store: Pick<Store, 'range' | 'watch'>;
  readonly clock: Clock;
  readonly seats?: number | undefined;
}

export interface Admission {
  /** The UIDs of the FlowSchema and the PriorityLevelConfiguration, for the response headers. */
  readonly schemaUid: string;
  readonly levelUid: string;
  /** How long the request waited for a seat. */
  readonly waitedMs: number;
  /** Gives the seats back. */
  release(): void;
}

interface Flow {
  readonly schema: FlowSchema;
  readonly level: PriorityLevelConfiguration;
}

const mandatory = new Set(['exempt', 'catch-all']);

export class Fairness {
  readonly #options: FairnessOptions;
  readonly #schemas: FollowedKind<FlowSchema>;
  readonly #configurations: FollowedKind<PriorityLevelConfiguration>;
  readonly #levels = new Map<string, PriorityLevel>();
  #flows: readonly Flow[] | undefined;
  #changes = 0;

  constructor(options: FairnessOptions) {
    this.#options = options;
    const changed = () => {
      this.#flows = undefined;
      this.#changes++;
    };
    this.#schemas = new FollowedKind<FlowSchema>(options.store, flowSchemas, changed);
    this.#configurations = new FollowedKind<PriorityLevelConfiguration>(options.store, priorityLevels, changed);
    observeLevels(() => this.#levels.values());
  }

  /** A counter that increases whenever a schema or level changes. */
  get changes(): number {
    return this.#changes;
  }

  /** Returns each schema, and whether its priority level is missing. */
  schemas(): { readonly schema: FlowSchema; readonly dangling: boolean }[] {
    const levels = new Set([...this.#configurations.values()].map(({ metadata }) => metadata?.name));
    return [...this.#schemas.values()].map((schema) => ({
      schema,
      dangling: !levels.has(schema.spec?.priorityLevelConfiguration.name),
    }));
  }

  /**
   * `widthOf` returns the number of seats that the request needs. It is called only for limited levels.
   *
   * @throws ApiError TooManyRequests
   */
  async admit(user: UserInfo, info: RequestInfo, widthOf: () => number, signal: AbortSignal): Promise<Admission> {
    const { schema, level: configuration } = this.#flowOf(user, info);
    const about = { schemaUid: schema.metadata?.uid ?? '', levelUid: configuration.metadata?.uid ?? '' };
    const schemaName = schema.metadata?.name ?? '';
    const level = this.#levels.get(configuration.metadata?.name ?? '');
    if (!level) return { ...about, waitedMs: 0, release: () => undefined };
    const width = widthOf();
    let waitedMs = 0;
    if (level.waitingRequests === 0 && level.fits(width, () => this.#lendable(level))) level.inUse += width;
    else {
      const startedMs = this.#options.clock.monotonicMs();
      const queued = readVerbs.has(info.verb) ? readsInQueue : writesInQueue;
      queued.add();
      try {
        await this.#wait(level, schemaName, `${schemaName}|${distinguisher(schema, user, info)}`, width, signal);
      } finally {
        queued.add(-1);
      }
      waitedMs = this.#options.clock.monotonicMs() - startedMs;
    }
    dispatched.with(level.name, schemaName).add();
    let held = true;
    return {
      ...about,
      waitedMs,
      release: () => {
        if (!held) return;
        held = false;
        level.inUse -= width;
        this.#dispatch(level);
      },
    };
  }

  #wait(level: PriorityLevel, schema: string, flow: string, width: number, signal: AbortSignal): Promise<void> {
    const { clock } = this.#options;
    const startedMs = clock.monotonicMs();
    return new Promise((resolve, reject) => {
      const refuse = (reason: string) => {
        rejected.with(level.name, schema, reason).add();
        terminated.add();
        const message = 'too many requests, please try again later';
        reject(new ApiError('TooManyRequests', message, { retryAfterSeconds: retrySeconds }));
      };
      const settle = () => {
        cancel();
        signal.removeEventListener('abort', leave);
        waited.with(level.name, schema).observe((clock.monotonicMs() - startedMs) / 1000);
      };
      const waiting: Waiting = {
        width,
        start: () => {
          settle();
          resolve();
        },
      };
      const giveUp = (reason: string) => {
        settle();
        level.drop(waiting);
        refuse(reason);
      };
      const leave = () => giveUp('cancelled');
      const cancel = clock.setTimer(maxWaitMs, () => giveUp('time-out'));
      if (!level.enqueue(flow, waiting)) {
        cancel();
        refuse(level.limits.queuing ? 'queue-full' : 'concurrency-limit');
        return;
      }
      signal.addEventListener('abort', leave, { once: true });
      level.dispatch(() => this.#lendable(level));
    });
  }

  /** Dispatches the level's own requests first, then those of other levels that can borrow the freed seats. */
  #dispatch(level: PriorityLevel): void {
    if (level.waitingRequests > 0) level.dispatch(() => this.#lendable(level));
    for (const other of this.#levels.values()) {
      if (other !== level && other.waitingRequests > 0) other.dispatch(() => this.#lendable(other));
    }
  }

  /** Returns the other levels' idle lendable seats, minus those already borrowed. */
  #lendable(borrower: PriorityLevel): number {
    let seats = 0;
    for (const level of this.#levels.values()) {
      if (level !== borrower) seats += level.idleLendable - level.borrowed;
    }
    return Math.max(0, seats - borrower.borrowed);
  }

  #flowOf(user: UserInfo, info: RequestInfo): Flow {
    this.#flows ??= this.#configure();
    for (const flow of this.#flows) if (matches(flow.schema, user, info)) return flow;
    return this.#flows.at(-1)!;
  }

  #configure(): readonly Flow[] {
    const schemas = new Map<string, FlowSchema>();
    const configurations = new Map<string, PriorityLevelConfiguration>();
    // The two mandatory schemas and levels apply even before their objects exist.
    for (const object of defaultConfig()) {
      const { name } = object.metadata;
      if (!mandatory.has(name)) continue;
      if (object.kind === 'FlowSchema') schemas.set(name, object as FlowSchema);
      else configurations.set(name, object as PriorityLevelConfiguration);
    }
    for (const one of this.#schemas.values()) schemas.set(one.metadata!.name!, one);
    for (const one of this.#configurations.values()) configurations.set(one.metadata!.name!, one);
    this.#applyLimits([...configurations.values()]);
    const flows = inOrder(schemas.values()).flatMap((schema) => {
      const level = configurations.get(schema.spec?.priorityLevelConfiguration.name ?? '');
      return level ? [{ schema, level }] : [];
    });
    return flows;
  }

  #applyLimits(configurations: readonly PriorityLevelConfiguration[]): void {
    const limits = limitsOf(configurations, this.#options.seats ?? defaultSeats);
    for (const [name, its] of limits) {
      const level = this.#levels.get(name);
      if (level) level.limits = its;
      else this.#levels.set(name, new PriorityLevel(name, its));
    }
    // Requests that are already in a deleted level still finish there, but no new ones are assigned to it.
    for (const name of this.#levels.keys()) if (!limits.has(name)) this.#levels.delete(name);
  }
}
