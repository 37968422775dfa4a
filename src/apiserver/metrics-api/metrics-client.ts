/**
 * Reads metrics for this master's controllers from the same source as clients: the built-in metrics API, or an
 * aggregated one that replaces it.
 */
import { ApiError, type Status } from '../../api/status.ts';
import type { Aggregator } from '../aggregation/aggregator.ts';
import type { RemoteService } from '../aggregation/remote-services.ts';
import type { UserInfo } from '../types.ts';
import type { MetricsSource } from './metrics-source.ts';
import { metricsGroup } from './resources.ts';

const answerTimeoutMs = 10_000;

export interface MetricsClientOptions {
  readonly usage: Pick<MetricsSource, 'pods'>;
  readonly aggregator: Pick<Aggregator, 'services' | 'fetch'> | undefined;
  /** The identity for requests to aggregated servers. */
  readonly user: UserInfo;
}

export class MetricsClient {
  readonly #options: MetricsClientOptions;

  constructor(options: MetricsClientOptions) {
    this.#options = options;
  }

  /**
   * Returns the PodMetrics of a namespace.
   *
   * @throws ApiError
   */
  async podMetrics(namespace: string): Promise<object[]> {
    const remote = this.#remoteOf(metricsGroup);
    if (!remote) return this.#options.usage.pods({ namespace });
    const list = (await this.#fetch(remote, `namespaces/${encodeURIComponent(namespace)}/pods`)) as {
      readonly items?: object[] | null;
    };
    return list.items ?? [];
  }

  /**
   * Gets `/apis/GROUP/VERSION/PATH` from an aggregated API, using the group's first available version.
   *
   * @throws ApiError
   */
  async get(group: string, path: string): Promise<unknown> {
    const remote = this.#remoteOf(group);
    if (remote) return this.#fetch(remote, path);
    const name = group.slice(0, group.indexOf('.'));
    throw new ApiError('NotFound', `no ${name} metrics API (${group}) registered`);
  }

  #remoteOf(group: string): RemoteService | undefined {
    const all = this.#options.aggregator?.services.list().filter((one) => one.group === group) ?? [];
    return all.find(({ available }) => available) ?? all[0];
  }

  async #fetch(remote: RemoteService, path: string): Promise<unknown> {
    const { group, version, available } = remote;
    if (!available) throw new ApiError('ServiceUnavailable', 'the server is currently unable to handle the request');
    const { aggregator, user } = this.#options;
    const signal = AbortSignal.timeout(answerTimeoutMs);
    const whole = `/apis/${group}/${version}/${path}`;
    const { status, body } = await aggregator!.fetch(remote, whole, signal, user);
    const answer = readJson(body);
    if (status < 300 && answer !== undefined) return answer;
    const said = answer as Status | undefined;
    if (said?.kind === 'Status') throw ApiError.fromStatus(said);
    throw new ApiError('InternalError', `${group} responded with status ${status} and an unexpected body`);
  }
}

function readJson(body: Buffer): unknown {
  try {
    return JSON.parse(body.toString());
  } catch {
    return undefined;
  }
}
