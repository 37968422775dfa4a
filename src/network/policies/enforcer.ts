/**
 * Keeps this node's policy rules in sync with the view. The previous process's rules stay until the first sync with a
 * master, because the view cached on disk may lack the newest pods, which must not lose their rules. They are replaced
 * earlier if `firstSyncMs` passes or a new pod needs its rules.
 */
import type { NetworkPolicy } from '../../api/generated/types/networking-v1.ts';
import type { Clock } from '../../lib/clock.ts';
import type { Logger } from '../../lib/logger.ts';
import type { Nftables } from '../nftables/index.ts';
import { type OnProblem, ProblemReporter } from '../problems.ts';
import { Refusals } from '../refusals.ts';
import type { NetworkView } from '../view.ts';
import type { PolicyPod } from './compile.ts';
import { droppedPackets } from './drops.ts';
import { PolicyPlanner, policyTableName } from './planner.ts';

/** After this long without a master, the cached view is applied, because no rules survive a reboot. */
const firstSyncMs = 10_000;
/** How long a new pod waits for the policies to be known. */
const protectMs = 30_000;

export interface PolicyEnforcerOptions {
  readonly nodeName: string;
  readonly view: NetworkView;
  readonly nftables: Nftables;
  /** The addresses of this node's DNS server. */
  readonly dns: readonly string[];
  /** Resolves after the first full sync with a master. */
  readonly live: Promise<void>;
  /** Called after each sync with the time from the start of planning until the kernel had the rules. */
  onSync?(ms: number): void;
  readonly onProblem?: OnProblem;
  readonly clock: Clock;
  readonly logger: Logger;
}

export class PolicyEnforcer {
  readonly #options: PolicyEnforcerOptions;
  readonly #planner: PolicyPlanner;
  readonly #refusals: Refusals<NetworkPolicy>;
  readonly #reporter: ProblemReporter;
  readonly #stops: (() => void)[] = [];
  #begun = false;
  #scheduled: Promise<void> | undefined;
  /** The duration of the last completed sync, from the start of planning until the kernel had the rules. */
  lastSyncMs = 0;

  constructor(options: PolicyEnforcerOptions) {
    const { view, nodeName, dns, live, nftables, clock, logger } = options;
    this.#options = options;
    this.#planner = new PolicyPlanner(nodeName, dns);
    this.#reporter = new ProblemReporter(options.onProblem, logger);
    this.#refusals = new Refusals({
      check: (table) => nftables.check(table),
      trial: () => this.#planner.trial(),
      onChange: () => this.#log(this.#sync()),
      clock,
      logger,
    });
    const begin = (): void => {
      if (this.#begun) return;
      this.#begun = true;
      if (view.complete) this.#log(this.#sync());
    };
    this.#stops.push(
      view.subscribe((changes, complete) => {
        this.#planner.apply(changes);
        if (complete && this.#begun) this.#log(this.#sync());
      }),
      clock.setTimer(firstSyncMs, begin),
      () => this.#refusals.stop(),
    );
    void live.then(begin);
  }

  get policyCount(): number {
    return this.#planner.policyCount;
  }

  /** Returns the dropped packets by direction, or an empty map if there are no policies. */
  async drops(): Promise<Map<string, number>> {
    if (this.policyCount === 0) return new Map();
    const json = await this.#options.nftables.list('inet', policyTableName);
    return json === undefined ? new Map() : droppedPackets(json, ['ingress', 'egress']);
  }

  /**
   * Resolves once the rules for a pod that just received its addresses are in the kernel.
   *
   * @throws Error if the policies are still unknown after `protectMs`
   */
  async protect(pod: PolicyPod): Promise<void> {
    await this.#known();
    this.#planner.addEarly(pod);
    await this.#sync();
  }

  /** Removes the rules that {@link protect} added for a pod that has left this node. */
  release(uid: string): void {
    this.#planner.removeEarly(uid);
    if (this.#begun && this.#options.view.complete) this.#log(this.#sync());
  }

  /** Stops syncing. The rules remain in the kernel. */
  stop(): void {
    for (const stop of this.#stops) stop();
  }

  /** Schedules a sync. All changes from one turn of the event loop are sent to the kernel together. */
  #sync(): Promise<void> {
    this.#scheduled ??= new Promise<void>((resolve, reject) => {
      setImmediate(() => {
        this.#scheduled = undefined;
        const { nftables, clock } = this.#options;
        const startMs = clock.monotonicMs();
        const table = this.#planner.plan((policy) => this.#refusals.reasonOf(policy));
        this.#reporter.update(this.#planner.problems);
        nftables
          .set(table, () => this.#refusals.search())
          .then(() => {
            this.lastSyncMs = clock.monotonicMs() - startMs;
            this.#options.onSync?.(this.lastSyncMs);
            resolve();
          }, reject);
      });
    });
    return this.#scheduled;
  }

  #known(): Promise<void> {
    const { view, clock } = this.#options;
    if (view.complete) return Promise.resolve();
    return new Promise((resolve, reject) => {
      const end = view.subscribe((_, complete) => {
        if (!complete) return;
        cancel();
        queueMicrotask(() => end());
        resolve();
      });
      const cancel = clock.setTimer(protectMs, () => {
        end();
        reject(new Error('this node has not received the network policies from a master yet'));
      });
    });
  }

  #log(done: Promise<void>): void {
    done.catch((error: unknown) => this.#options.logger.error({ err: error }, 'cannot apply the network policies'));
  }
}
