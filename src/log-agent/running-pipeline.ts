/** The container and pipeline types shared by the parts of the log agent. */
import type { LogPipeline } from '../api/log-pipelines/types.ts';
import type { LoggedPod } from './pod-choice.ts';
import type { LogSource } from './record.ts';
import type { Shipper } from './shipping/shipper.ts';

/** A log that pipelines can read: a container's log directory or, if `other` is set, a node file or an event spool. */
export interface LoggedContainer {
  readonly pod: LoggedPod;
  readonly container: string;
  readonly folder: string;
  /** Whether the pod has been deleted. */
  readonly isRemoved: boolean;
  /** Set if this is a node file or an event spool rather than a container. `pod` is then a placeholder. */
  readonly other?: OtherLog;
}

export interface OtherLog {
  readonly kind: Exclude<LogSource['kind'], 'container'>;
  /** The path of a node file; absent for a spool. */
  readonly file?: string;
}

export interface RunningPipeline {
  readonly name: string;
  readonly pipeline: LogPipeline;
  /** Undefined if the pipeline's settings are invalid. */
  readonly shipper: Shipper | undefined;
  /** The keys of the logs that the pipeline sends, which may include node files and spools. */
  readonly containers: Set<string>;
}

export function nameOf({ metadata }: LogPipeline): string {
  return `${metadata.namespace}/${metadata.name}`;
}

/** Returns the pipeline's creation time, or 0 if it has none. The pipeline skips lines with an earlier timestamp. */
export function sinceMsOf({ metadata }: LogPipeline): number {
  return Date.parse(metadata.creationTimestamp ?? '') || 0;
}

/** `annotations` names the pod annotations to include. */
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
