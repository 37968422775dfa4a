/**
 * The list of problems as a master serves it to the dashboard and the metrics. Checks run only on request, so an idle
 * master does no work.
 */
import { isReason } from '../../api/status.ts';
import { requireRule } from '../../apiserver/gate/rules.ts';
import type { ResourceApi } from '../../apiserver/resource-api.ts';
import type { RequestContext } from '../../apiserver/types.ts';
import { type Check, checkFailed, type Permission, runCheck, type Sources } from '../../health/check.ts';
import { checks } from '../../health/checks/index.ts';
import { boundedList, type Problem, problemKinds } from '../../health/problem.ts';
import type { Clock } from '../../lib/clock.ts';
import type { MetricsRegistry } from '../../lib/metrics/registry.ts';

/** A check's result is reused for this long, regardless of the number of requests. */
export const freshMs = 2_000;
/** A scrape waits this long for the checks. An unresponsive master makes some of them take seconds. */
export const scrapeWaitMs = 250;
/** A scrape uses the last result of a slower check up to this age, which exceeds the usual scrape intervals. */
export const maxResultAgeMs = 180_000;

export interface ProblemListOptions {
  readonly api: Pick<ResourceApi, 'authorize' | 'authorizer'>;
  readonly sources: Sources;
  readonly clock: Clock;
}

export class ProblemList {
  readonly #options: ProblemListOptions;
  readonly #runs = new Map<Check, { freshUntilMs: number; readonly problems: Promise<readonly Problem[]> }>();
  /** The result of each check's last completed run. */
  readonly #results = new Map<Check, { readonly atMs: number; readonly problems: readonly Problem[] }>();

  constructor(options: ProblemListOptions) {
    this.#options = options;
  }

  /**
   * Returns the problems whose facts the user may read: those of the cluster, and those in `namespace`. An empty
   * `namespace` means all namespaces.
   */
  async readAs(context: RequestContext, namespace: string): Promise<Problem[]> {
    const results = checks.map(async (check) => {
      for (const reader of check.readers) if (await this.#has(context, reader, namespace)) return this.#run(check);
      return [];
    });
    const isInView = ({ subject }: Problem) => !namespace || !subject.namespace || subject.namespace === namespace;
    return boundedList((await Promise.all(results)).flat().filter(isInView));
  }

  /** Registers a gauge with one series per kind. It has no labels that name objects, so it stays small. */
  addMetrics(metrics: MetricsRegistry): void {
    let problems: readonly Problem[] | undefined;
    const name = 'trimast_problems';
    const help = 'The number of problems of this kind that this master sees in the cluster.';
    metrics.beforeScrape(name, async () => {
      const { promise: timeout, resolve } = Promise.withResolvers<void>();
      const cancel = this.#options.clock.setTimer(scrapeWaitMs, resolve);
      await Promise.race([Promise.all(checks.map((check) => this.#run(check))), timeout]);
      cancel();
      problems = checks.flatMap((check) => this.#lastResult(check));
    });
    metrics.sampled({ name, help, type: 'gauge', labels: ['kind', 'severity'] }, () => {
      if (!problems) return [];
      const byKind = Map.groupBy(problems, ({ kind }): string => kind);
      return Object.entries(problemKinds).map((labels) => [labels, byKind.get(labels[0])?.length ?? 0] as const);
    });
  }

  #lastResult(check: Check): readonly Problem[] {
    const last = this.#results.get(check);
    if (last && this.#options.clock.monotonicMs() - last.atMs <= maxResultAgeMs) return last.problems;
    return [checkFailed(check.name, 'it has no recent result', 'Check again')];
  }

  #run(check: Check): Promise<readonly Problem[]> {
    const { sources, clock } = this.#options;
    const last = this.#runs.get(check);
    if (last && clock.monotonicMs() < last.freshUntilMs) return last.problems;
    const run = { freshUntilMs: Number.POSITIVE_INFINITY, problems: runCheck(check, sources, clock) };
    void run.problems.then((problems) => {
      this.#results.set(check, { atMs: clock.monotonicMs(), problems });
      run.freshUntilMs = clock.monotonicMs() + freshMs;
    });
    this.#runs.set(check, run);
    return run.problems;
  }

  /** @throws ApiError if the authorizer fails, so that the user does not get an empty list instead */
  async #has(context: RequestContext, permission: Permission, namespace: string): Promise<boolean> {
    const { api } = this.#options;
    const { user } = context;
    if (permission.type === 'path')
      return (await api.authorizer.authorize({ user, verb: 'get', path: permission.path })).allowed;
    try {
      if (permission.type === 'administrator') requireRule(user, 'administrator', 'problems');
      else {
        const { resource, isNamespaced } = permission;
        await api.authorize(context, { resource, namespace: (isNamespaced && namespace) || undefined }, 'list');
      }
      return true;
    } catch (error) {
      if (isReason(error, 'Forbidden')) return false;
      throw error;
    }
  }
}
