/** What the parts of the log agent know of containers and pipelines. */
import type { LogPipeline } from '../api/log-pipelines/types.ts';
import type { LoggedPod } from './pod-choice.ts';
import type { LogSource } from './record.ts';
import type { Shipper } from './shipping/shipper.ts';

/** One container's folder of logs. */
export interface LoggedContainer {
  readonly pod: LoggedPod;
  readonly container: string;
  readonly folder: string;
  /** The pod is gone. */
  readonly isRemoved: boolean;
  /** It is no container: a file of the node, or a spool of events. Its pod is nobody then. */
  readonly other?: OtherLog;
}

export interface OtherLog {
  readonly kind: Exclude<LogSource['kind'], 'container'>;
  /** Of a file of the node. Absent: a spool. */
  readonly file?: string;
}

export interface RunningPipeline {
  readonly name: string;
  readonly pipeline: LogPipeline;
  /** Absent when its settings are wrong. */
  readonly shipper: Shipper | undefined;
  /** Names of the containers whose logs it takes. */
  readonly containers: Set<string>;
}

export function nameOf({ metadata }: LogPipeline): string {
  return `${metadata.namespace}/${metadata.name}`;
}

/** Pipelines send what was written since they were made. */
export function sinceMsOf({ metadata }: LogPipeline): number {
  return Date.parse(metadata.creationTimestamp ?? '') || 0;
}

/** `annotations`: the names of those that go with the events. */
export function sourceOf(
  node: string,
  { pod, container, other }: LoggedContainer,
  attempt: number,
  annotations: readonly string[] = [],
): LogSource {
  if (other)
    return {
      kind: other.kind,
      node,
      ...(other.file !== undefined && { file: other.file }),
      labels: {},
      annotations: {},
    };
  const image = pod.images[container];
  const chosen = Object.entries(pod.annotations).filter(([name]) => annotations.includes(name));
  return {
    kind: 'container',
    node,
    namespace: pod.namespace,
    pod: pod.name,
    podUid: pod.uid,
    container,
    attempt,
    ...(image !== undefined && { image }),
    labels: pod.labels,
    annotations: Object.fromEntries(chosen),
  };
}
