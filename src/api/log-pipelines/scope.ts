import { type LogPipeline, logSystemNamespace } from './types.ts';

/**
 * Whether every node runs the pipeline, and not only those with pods of its namespace. Events are on whichever node a
 * master has handed them to.
 */
export function isOnEveryNode({ metadata, spec }: Pick<LogPipeline, 'metadata' | 'spec'>): boolean {
  return metadata.namespace === logSystemNamespace || spec.sources?.includes('events') === true;
}
