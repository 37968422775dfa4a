/** Describes the logs that do not come from containers, and decides which pipelines receive them. Pure. */
import { join } from 'node:path';
import {
  type LogPipeline,
  type LogSourceName,
  logSystemNamespace,
  usualNodeFiles,
} from '../api/log-pipelines/types.ts';
import { matchesPattern } from './files/file-patterns.ts';
import type { LoggedPod } from './pod-choice.ts';
import type { LoggedContainer, OtherLog } from './running-pipeline.ts';

const nobody: LoggedPod = { namespace: '', name: '', uid: '', labels: {}, annotations: {}, images: {} };

export type SpooledKind = Exclude<OtherLog['kind'], 'file'>;
export const spooledKinds: readonly SpooledKind[] = ['journal', 'audit', 'event', 'forward'];

export const sourceOfKind: Readonly<Record<OtherLog['kind'], LogSourceName>> = {
  ...{ journal: 'node', file: 'node' },
  ...{ audit: 'audit', event: 'events', forward: 'received' },
};

export function spoolOf(dataDir: string, kind: SpooledKind): LoggedContainer {
  const folder = join(dataDir, 'spool', kind);
  return { pod: { ...nobody, uid: kind }, container: '', folder, isRemoved: false, other: { kind } };
}

export function nodeFile(file: string): LoggedContainer {
  return {
    pod: { ...nobody, uid: file },
    container: '',
    folder: file,
    isRemoved: false,
    other: { kind: 'file', file },
  };
}

export function wants({ spec }: LogPipeline, source: LogSourceName): boolean {
  return (spec.sources ?? ['pods']).includes(source);
}

/**
 * Whether the pipeline reads this log. For a namespace's own pipeline, spooled events are also filtered individually.
 */
export function takesOther(pipeline: LogPipeline, { kind, file }: OtherLog, memberLogs: readonly string[]): boolean {
  const isSystem = pipeline.metadata.namespace === logSystemNamespace;
  if (!wants(pipeline, sourceOfKind[kind]) || (!isSystem && kind !== 'event')) return false;
  return file === undefined || nodeFilesOf(pipeline, memberLogs).some((named) => matchesPattern(named, file));
}

export function nodeFilesOf(pipeline: LogPipeline, memberLogs: readonly string[]): readonly string[] {
  const isAllowed = pipeline.metadata.namespace === logSystemNamespace && wants(pipeline, 'node');
  return isAllowed ? [...(pipeline.spec.nodeFiles ?? usualNodeFiles), ...memberLogs] : [];
}
