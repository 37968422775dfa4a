/** Connects the log agent to the node agent: passes it pods and pipelines, and reports the pipelines' status. */
import { readlinkSync, statSync } from 'node:fs';
import type { LookupFunction } from 'node:net';
import type { Secret } from '../../api/generated/types/core-v1.ts';
import { replaceSecrets } from '../../api/log-pipelines/secret-texts.ts';
import { type LogPipeline, logSystemNamespace } from '../../api/log-pipelines/types.ts';
import type { Clock } from '../../lib/clock.ts';
import type { Logger } from '../../lib/logger.ts';
import {
  addressesOfNodes,
  type KeptFiles,
  LogAgent,
  type LoggedPod,
  type LogRecord,
  outputOf,
  PipelineStatuses,
  type RemovedPod,
  type SpooledKind,
} from '../../log-agent/index.ts';
import type { WantedPod } from '../pod/types.ts';
import { allContainers } from '../pod/types.ts';
import type { NodeApi } from '../session/node-api.ts';
import type { WantedChange, WantedSet } from '../session/wanted-set.ts';
import { tenantRoute } from './tenant-route.ts';
import type { KnownNetwork } from './tenant-rules.ts';

export interface LogSettings {
  /** The maximum total size of the log files that are kept because a pipeline has not sent them. Default 2 GiB. */
  readonly unsentLogMaxBytes?: number;
  /** How long the logs of removed pods stay readable. Default one hour. */
  readonly removedPodLogSeconds?: number;
}

export interface NodeLogsOptions {
  readonly nodeName: string;
  readonly logsRoot: string;
  readonly dataDir: string;
  readonly settings: LogSettings;
  /** Resolves the host names of log destinations. */
  readonly lookup: LookupFunction;
  /**
   * Decides where pipelines outside kube-system may connect. Without it, only the fixed ranges of `addressesOfNodes`
   * (such as loopback, link-local and multicast) are refused.
   */
  readonly network?: KnownNetwork | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** The parts of the node agent that log shipping uses, once the agent has started. */
export interface LogsHost {
  pod(uid: string): WantedPod | undefined;
  readonly api: NodeApi;
}

export class NodeLogs {
  readonly #agent: LogAgent;
  readonly #statuses: PipelineStatuses;
  #host: LogsHost | undefined;
  #isConfirmed = false;

  /** @throws Error when the stored read positions cannot be loaded */
  constructor({ nodeName: node, settings, lookup, network, ...options }: NodeLogsOptions) {
    const { clock, logger } = options;
    this.#statuses = new PipelineStatuses({ node, api: () => this.#host?.api, clock, logger });
    this.#agent = new LogAgent({
      ...options,
      node,
      memberLogs: ownLog(),
      maxKeptBytes: settings.unsentLogMaxBytes ?? 2 * 1024 ** 3,
      removedPodLogMs: (settings.removedPodLogSeconds ?? 3_600) * 1000,
      podOf: (uid) => {
        const pod = this.#host?.pod(uid);
        return pod && loggedPod(pod);
      },
      createOutput: (pipeline) => {
        const { namespace = '' } = pipeline.metadata;
        const view = namespace === logSystemNamespace ? undefined : network;
        const route = view && tenantRoute({ namespace, view, lookup, forbidden: addressesOfNodes() });
        return outputOf(pipeline, { node, reach: { lookup, route } });
      },
      onState: (pipeline, problem) => this.#statuses.note(pipeline, problem),
      onDropped: (pipeline, total) => this.#statuses.noteDropped(pipeline, total),
    });
  }

  get files(): KeptFiles {
    return this.#agent.files;
  }

  start(host: LogsHost): void {
    this.#host = host;
  }

  /**
   * Applies changes of the assigned objects. `confirmed` is true once a master has confirmed that the wanted set is
   * complete.
   */
  assigned(wanted: WantedSet, changes: readonly WantedChange[], confirmed: boolean): void {
    const isOfPipelines = ({ resource }: WantedChange) => resource === 'logpipelines' || resource === 'secrets';
    const isNews = confirmed && !this.#isConfirmed;
    if (!isNews && !changes.some(isOfPipelines)) return;
    this.#isConfirmed ||= confirmed;
    const pipelines = [...wanted.values()].flatMap(({ resource, object }) =>
      resource === 'logpipelines' ? [object as unknown as LogPipeline] : [],
    );
    const whole = pipelines.map((pipeline) => withSecrets(pipeline, wanted));
    void this.#agent.setPipelines(whole, this.#isConfirmed);
  }

  /**
   * Accepts records that do not come from a container. Resolves once they are stored safely. @throws Error when no
   * pipeline selects them, or the write fails
   */
  take(kind: SpooledKind, records: readonly LogRecord[]): Promise<void> {
    return this.#agent.take(kind, records);
  }

  removedPods(): Promise<RemovedPod[]> {
    return this.#agent.removedPods();
  }

  podChanged(uid: string): void {
    void this.#agent.podChanged(uid);
  }

  /** Called instead of deleting the pod's logs, so that the log agent can retain them. */
  async podRemoved(pod: { readonly namespace: string; readonly name: string; readonly uid: string }): Promise<void> {
    await this.#agent.podRemoved(pod);
  }

  async stop(): Promise<void> {
    this.#statuses.stop();
    await this.#agent.stop();
  }
}

/**
 * Returns a list with the file that this agent logs to. The list is empty if stdout is not a file, as with the journal.
 */
function ownLog(): string[] {
  try {
    const path = readlinkSync('/proc/self/fd/1');
    return statSync(path).isFile() ? [path] : [];
  } catch {
    return [];
  }
}

/** Replaces secret references with their values. A missing value stays a reference, which the output then reports. */
function withSecrets(pipeline: LogPipeline, wanted: WantedSet): LogPipeline {
  const { metadata, spec } = pipeline;
  const output = replaceSecrets(spec.output, (text) => {
    const { name, key } = text.secretKeyRef;
    const secret = wanted.get('secrets', metadata.namespace ?? '', name) as Secret | undefined;
    const value = secret?.data?.[key];
    return value === undefined ? text : Buffer.from(value, 'base64').toString();
  });
  return { ...pipeline, spec: { ...spec, output } };
}

function loggedPod(pod: WantedPod): LoggedPod {
  const { namespace, name, uid, labels = {}, annotations = {} } = pod.metadata;
  const images = Object.fromEntries(allContainers(pod).map((container) => [container.name, container.image ?? '']));
  return { namespace, name, uid, labels, annotations, images };
}
