/** The log agent's place in the node's agent: what it is told of pods and pipelines, and what it says of itself. */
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
  /** What all files together may take that are kept for pipelines that have not sent them. Default 2 GiB. */
  readonly unsentLogMaxBytes?: number;
  /** How long logs of pods that are gone can be read. Default an hour. */
  readonly removedPodLogSeconds?: number;
}

export interface NodeLogsOptions {
  readonly nodeName: string;
  readonly logsRoot: string;
  readonly dataDir: string;
  readonly settings: LogSettings;
  /** Finds receivers by their names. */
  readonly lookup: LookupFunction;
  /** Decides where pipelines outside kube-system may connect. Without it, only loopback and link-local are refused. */
  readonly network?: KnownNetwork | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** What the logs ask of the agent, once it is there. */
export interface LogsHost {
  pod(uid: string): WantedPod | undefined;
  readonly api: NodeApi;
}

export class NodeLogs {
  readonly #agent: LogAgent;
  readonly #statuses: PipelineStatuses;
  #host: LogsHost | undefined;
  #isConfirmed = false;

  /** @throws Error when positions on disk cannot be read */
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

  /** `confirmed`: a master has said that the wanted set is whole. */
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

  /** Events that are no container's. Resolves when they are safe. @throws Error when nobody wants them, or of the disk */
  take(kind: SpooledKind, records: readonly LogRecord[]): Promise<void> {
    return this.#agent.take(kind, records);
  }

  removedPods(): Promise<RemovedPod[]> {
    return this.#agent.removedPods();
  }

  podChanged(uid: string): void {
    void this.#agent.podChanged(uid);
  }

  /** In place of deleting its logs. */
  async podRemoved(pod: { readonly namespace: string; readonly name: string; readonly uid: string }): Promise<void> {
    await this.#agent.podRemoved(pod);
  }

  async stop(): Promise<void> {
    this.#statuses.stop();
    await this.#agent.stop();
  }
}

/** The file that this agent's log goes to; none where the journal has it. */
function ownLog(): string[] {
  try {
    const path = readlinkSync('/proc/self/fd/1');
    return statSync(path).isFile() ? [path] : [];
  } catch {
    return [];
  }
}

/** What is missing stays a reference: the output then says so. */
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
