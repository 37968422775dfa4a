/**
 * A seeded, unreliable cloud. It is slow, throttles requests, completes operations partially, loses responses, hangs,
 * returns stale data, and sometimes sees no machines. `calm` stops these faults. The real state is in `machineOf`,
 * `routeTo` and `balancerOf`.
 */
import type { NodeAddress } from '../../src/api/generated/types/core-v1.ts';
import { delay } from '../../src/client/backoff.ts';
import {
  CloudError,
  type CloudProvider,
  type Machine,
  type NodeIdentity,
  type Route,
} from '../../src/cloud/provider.ts';
import type { Clock } from '../../src/lib/clock.ts';
import type { Prng } from '../../src/lib/prng.ts';

const maxLatencyMs = 3_000;
/** The maximum staleness of a response. */
const maxAgeMs = 12_000;
const pageSize = 2;

export interface SimulatedMachine {
  readonly name: string;
  readonly providerId: string;
  readonly addresses: readonly NodeAddress[];
  readonly madeMs: number;
  isOff: boolean;
  goneMs: number | undefined;
}

/** `isWhole` is false while the balancer is partially created or partially removed. */
export interface SimulatedBalancer {
  readonly ip: string;
  isWhole: boolean;
}

export class SimulatedCloud implements CloudProvider {
  readonly name = 'simulated';
  readonly machineOf = new Map<string, SimulatedMachine>();
  /** Keyed by the Service's UID. */
  readonly balancerOf = new Map<string, SimulatedBalancer>();
  /** Keyed by CIDR, because a cloud has one route for each range. */
  routeTo: ReadonlyMap<string, Route> = new Map();
  /** Counts the calls that were made to fail or hang, by kind of fault. Delays and stale responses are not counted. */
  readonly faults = new Map<string, number>();
  isCalm = false;
  /** Simulates an account without permission to see machines: every machine is reported as gone. */
  isBlind = false;
  readonly #clock: Clock;
  readonly #random: Prng;
  readonly #pastRoutes: { untilMs: number; routes: ReadonlyMap<string, Route> }[] = [];
  #made = 0;

  constructor(clock: Clock, random: Prng) {
    this.#clock = clock;
    this.#random = random;
  }

  readonly machines: NonNullable<CloudProvider['machines']> = {
    get: (nodes) => this.#answer('machines', () => nodes.flatMap((node) => this.#tell(node) ?? [])),
  };

  readonly routes: NonNullable<CloudProvider['routes']> = {
    list: (page) =>
      this.#answer('routes', () => {
        const all = [...this.#oldRoutes().values()];
        const start = Number(page ?? 0);
        const nextPage = start + pageSize < all.length ? String(start + pageSize) : undefined;
        return { routes: all.slice(start, start + pageSize), nextPage };
      }),
    create: (route) =>
      this.#answer('route', () => {
        const present = this.routeTo.get(route.cidr);
        if (present && present.node !== route.node) throw new CloudError(`there is a route to ${route.cidr} already`);
        this.#changeRoutes((routes) => routes.set(route.cidr, { ...route, id: present?.id ?? `r${this.#made++}` }));
      }),
    delete: ({ cidr, id }) =>
      this.#answer('no route', () => {
        if (this.routeTo.get(cidr)?.id === id) this.#changeRoutes((routes) => routes.delete(cidr));
      }),
  };

  readonly loadBalancers: NonNullable<CloudProvider['loadBalancers']> = {
    atOnce: 3,
    holdsServices: true,
    ensure: ({ metadata }) =>
      this.#answer('balancer', () => {
        const uid = metadata!.uid!;
        const balancer = this.balancerOf.get(uid) ?? { ip: `192.0.2.${++this.#made % 250}`, isWhole: false };
        this.balancerOf.set(uid, balancer);
        balancer.isWhole = !this.#happens(0.2);
        if (!balancer.isWhole) throw this.#fault('half', new CloudError('the listener could not be made'));
        return { ingress: [{ ip: balancer.ip }] };
      }),
    release: (_, service) =>
      this.#answer('no balancer', () => {
        const uid = service!.metadata!.uid!;
        const balancer = this.balancerOf.get(uid);
        if (!balancer) return;
        balancer.isWhole = false;
        if (this.#happens(0.2)) throw this.#fault('half', new CloudError('the address is still in use'));
        this.balancerOf.delete(uid);
      }),
  };

  make(name: string): SimulatedMachine {
    const number = this.#made++;
    const addresses = [{ type: 'InternalIP', address: `10.0.${number >> 8}.${number & 255}` }];
    const times = { madeMs: this.#clock.monotonicMs(), goneMs: undefined };
    const machine = { name, providerId: `simulated://${number}`, addresses, isOff: false, ...times };
    this.machineOf.set(name, machine);
    return machine;
  }

  exists(name: string): boolean {
    const machine = this.machineOf.get(name);
    return machine !== undefined && machine.goneMs === undefined;
  }

  calm(): void {
    this.isCalm = true;
    this.isBlind = false;
  }

  /** Returns the machine's state, which may be stale. Occasionally returns undefined instead. */
  #tell({ name }: NodeIdentity): Machine | undefined {
    if (this.#happens(0.05)) return undefined;
    const machine = this.machineOf.get(name);
    const thenMs = this.#clock.monotonicMs() - this.#ageMs();
    const wasThere = machine && machine.madeMs <= thenMs && !(machine.goneMs !== undefined && machine.goneMs <= thenMs);
    if (!wasThere || this.isBlind) return { node: name, state: 'gone' };
    const { providerId, addresses, isOff } = machine;
    return {
      node: name,
      state: isOff ? 'off' : 'running',
      providerId,
      addresses,
      zone: 'z1',
      region: 'r1',
      type: 't1',
    };
  }

  #oldRoutes(): ReadonlyMap<string, Route> {
    const thenMs = this.#clock.monotonicMs() - this.#ageMs();
    return this.#pastRoutes.find(({ untilMs }) => untilMs > thenMs)?.routes ?? this.routeTo;
  }

  #changeRoutes(change: (routes: Map<string, Route>) => void): void {
    this.#pastRoutes.push({ untilMs: this.#clock.monotonicMs(), routes: this.routeTo });
    const routes = new Map(this.routeTo);
    change(routes);
    this.routeTo = routes;
  }

  #ageMs(): number {
    return this.#happens(0.3) ? this.#random.integer(0, maxAgeMs) : 0;
  }

  #happens(probability: number): boolean {
    return !this.isCalm && this.#random.chance(probability);
  }

  #fault<E>(kind: string, error: E): E {
    this.faults.set(kind, (this.faults.get(kind) ?? 0) + 1);
    return error;
  }

  async #answer<T>(what: string, carryOut: () => T): Promise<T> {
    if (this.isCalm) return carryOut();
    await delay(this.#clock, this.#random.integer(0, maxLatencyMs));
    const fate = this.#random.integer(0, 99);
    if (fate < 8) throw this.#fault('busy', new CloudError('too many requests', { retryAfterMs: 2_000 }));
    if (fate < 12) throw this.#fault('broken', new CloudError(`${what}: internal error`));
    const answer = carryOut();
    if (fate < 18) throw this.#fault('unheard', new CloudError('the connection was lost', { isPassing: true }));
    if (fate < 20) return this.#fault('hung', new Promise<never>(() => undefined));
    return answer;
  }
}
