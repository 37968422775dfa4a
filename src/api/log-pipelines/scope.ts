import { type LogPipeline, logSystemNamespace } from './types.ts';

/**
 * Whether every node runs the pipeline, rather than only nodes with pods in its namespace. This is true in the system
 * namespace, and with the `events` source, because a master may forward Kubernetes Events to any node.
 */
export function isOnEveryNode({ metadata, spec }: Pick<LogPipeline, 'metadata' | 'spec'>): boolean {
  return metadata.namespace === logSystemNamespace || spec.sources?.includes('events') === true;
}
