/**
 * Keeps the host's firewalls open for pods. It polls, because Docker or ufw may start, reload or flush at any time and
 * legacy iptables sends no notifications. The rules stay when the agent stops, as pods do.
 */
import type { Clock } from '../../lib/clock.ts';
import type { Logger } from '../../lib/logger.ts';
import { closedToPods, describeClosed, podRemedy } from './advice.ts';
import { detectBackends, inspectFirewalls } from './detect.ts';
import { mergeRanges } from './merge-ranges.ts';
import { type FirewallBackend, type FirewallStatus, noTraffic, type PodTraffic } from './types.ts';

const pollMs = 5_000;
/** The number of polls to wait before retrying a slow backend that failed. */
const pollsUntilRetry = 12;
const exposure =
  'the host firewall accepts traffic to pods, so its default deny does not protect node ports and host ports; ' +
  'add your own drop rules, or set "hostFirewall" to "never"';

export interface FirewallKeeperOptions extends Omit<PodTraffic, 'ranges'> {
  /** With `never`, the keeper only reports problems, and removes the rules that it added earlier. */
  readonly mode: 'auto' | 'never';
  readonly clock: Clock;
  readonly logger: Logger;
  onWarning(message: string): void;
}

export class FirewallKeeper {
  readonly #options: FirewallKeeperOptions;
  #ranges: readonly string[] | undefined;
  #problem: string | undefined;
  #warned = '';
  /** The cached result of the last `allow` call on a slow backend, which is one that has a fingerprint. */
  #slowCall: { readonly key: string; readonly problem: string | undefined; polls: number } | undefined;
  #running = false;
  #stopped = false;
  #cancelTimer: (() => void) | undefined;

  constructor(options: FirewallKeeperOptions) {
    this.#options = options;
  }

  /** Sets the pod ranges of all nodes. No rules are changed before the first call. */
  setRanges(ranges: readonly string[]): void {
    const merged = mergeRanges(ranges);
    if (merged.join() === this.#ranges?.join()) return;
    this.#ranges = merged;
    void this.#poll();
  }

  /** Reads the current status from the kernel. */
  async status(backends?: readonly FirewallBackend[]): Promise<FirewallStatus> {
    const disabled = 'Set "hostFirewall" to "auto" in the agent\'s configuration';
    const problem = this.#options.mode === 'never' ? disabled : this.#problem;
    return { firewalls: await inspectFirewalls(backends), ranges: this.#ranges ?? [], problem };
  }

  stop(): void {
    this.#stopped = true;
    this.#cancelTimer?.();
  }

  async #poll(): Promise<void> {
    if (this.#running || this.#stopped) return;
    this.#running = true;
    this.#cancelTimer?.();
    const ranges = this.#ranges ?? [];
    const warning = await this.#apply(ranges).catch((error: Error) => `cannot read the firewall: ${error.message}`);
    this.#running = false;
    if (this.#stopped) return;
    if (warning !== '' && warning !== this.#warned) {
      this.#options.logger.warn({ problem: warning }, 'the host firewall may drop pod traffic');
      this.#options.onWarning(warning);
    }
    this.#warned = warning;
    this.#cancelTimer = this.#options.clock.setTimer(ranges === this.#ranges ? pollMs : 0, () => void this.#poll());
  }

  /**
   * Applies the rules to each detected firewall that Trimast can edit, or removes them in the mode `never`. Returns a
   * warning, or an empty string if there is no problem.
   */
  async #apply(ranges: readonly string[]): Promise<string> {
    const { mode, ports, dns } = this.#options;
    const backends = await detectBackends();
    const traffic = mode === 'never' ? noTraffic : { ranges, ports, dns };
    const unresolved: FirewallBackend[] = [];
    const problems: string[] = [];
    for (const backend of backends) {
      const problem = await this.#allow(backend, traffic);
      if (problem !== undefined) problems.push(problem);
      if (problem !== undefined || mode === 'never' || !backend.allow) unresolved.push(backend);
    }
    this.#problem = problems.join('; ') || undefined;
    const status = await this.status(unresolved);
    const warnings = closedToPods(status).map((it) => `${describeClosed(it)}. ${podRemedy(it, status)}`);
    return (warnings.length > 0 ? warnings : problems).join('; ');
  }

  /**
   * Applies the rules to one backend, and returns the error message if that fails. For a slow backend, it may return
   * the cached result instead.
   */
  async #allow(backend: FirewallBackend, traffic: PodTraffic): Promise<string | undefined> {
    const key = backend.fingerprint === undefined ? undefined : `${backend.fingerprint} ${traffic.ranges}`;
    const last = this.#slowCall;
    if (last && last.key === key && (last.problem === undefined || ++last.polls < pollsUntilRetry)) return last.problem;
    let problem: string | undefined;
    try {
      if (await backend.allow?.(traffic)) {
        this.#options.logger.info({ ranges: traffic.ranges }, 'host firewall updated');
        if (traffic.ranges.length > 0) this.#options.logger.warn(exposure);
      }
    } catch (error) {
      problem = (error as Error).message;
    }
    if (key !== undefined) this.#slowCall = { key, problem, polls: 0 };
    return problem;
  }
}
