/** Decides whether a pipeline receives a container's logs, and which log format a pod declares. Pure. */
import {
  type LogFormat,
  type LogPipeline,
  logAnnotation,
  logFormats,
  logSystemNamespace,
  logsAreOff,
} from '../api/log-pipelines/types.ts';
import { selectorMatches } from '../api/meta/label-selector.ts';

export interface LoggedPod {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: Readonly<Record<string, string>>;
  /** The image of each container, by container name. */
  readonly images: Readonly<Record<string, string>>;
}

/**
 * A pod's opt-out overrides every pipeline. Pipelines outside the system namespace see only pods of their own
 * namespace.
 */
export function takesLogsOf({ metadata, spec }: LogPipeline, pod: LoggedPod, container: string): boolean {
  if (pod.annotations[logAnnotation] === logsAreOff) return false;
  const isSystem = metadata.namespace === logSystemNamespace;
  if (!isSystem && metadata.namespace !== pod.namespace) return false;
  if (spec.sources && !spec.sources.includes('pods')) return false;
  const { selector, namespaces, excludedNamespaces = [], containers } = spec.pods ?? {};
  if (isSystem && namespaces && !namespaces.includes(pod.namespace)) return false;
  if (excludedNamespaces.includes(pod.namespace)) return false;
  if (containers && !containers.includes(container)) return false;
  return selector === undefined || selectorMatches(selector, pod.labels);
}

/** Returns the format in the pod's annotation, or undefined if it names no known format. */
export function namedFormat({ annotations }: LoggedPod): LogFormat | undefined {
  return logFormats.find((format) => format === annotations[logAnnotation]);
}
