/** `logs.trimast.io/v1`: which logs go where, and in which form. */
import type { LabelSelector, ObjectMeta } from '../generated/types/meta-v1.ts';
import type { GroupVersionResource } from '../types.ts';

export const logGroup = 'logs.trimast.io';
export const logApiVersion = `${logGroup}/v1`;
export const logPipelines = {
  group: logGroup,
  version: 'v1',
  resource: 'logpipelines',
} as const satisfies GroupVersionResource;

/** Pipelines of this namespace see the logs of all others. */
export const logSystemNamespace = 'kube-system';

/** On a pod: `off`, or the format of its logs, whatever a pipeline says. */
export const logAnnotation = 'trimast.io/logs';
export const logsAreOff = 'off';

/** `java`, `python`, `go` and `nodejs` are plain text in which stack traces are one event. */
export const logFormats = ['text', 'json', 'logfmt', 'regex', 'java', 'python', 'go', 'nodejs'] as const;
export type LogFormat = (typeof logFormats)[number];

/** What a pipeline can send. Namespaces other than the system's have `pods` and `events`. */
export const logSources = ['pods', 'node', 'audit', 'events', 'received'] as const;
export type LogSourceName = (typeof logSources)[number];
export const ownLogSources: readonly LogSourceName[] = ['pods', 'events'];

/** Of nodes, where a pipeline names none. */
export const usualNodeFiles: readonly string[] = ['/var/log/syslog', '/var/log/messages'];

/** Exactly one field is set. Fields of events are named by path: `request.headers.cookie`. */
export interface LogRule {
  /** A field that goes. */
  readonly drop?: string;
  /** What matches is replaced, in one field or, without one, in the text and in every field. */
  readonly mask?: { readonly pattern: string; readonly field?: string; readonly with?: string };
  readonly rename?: { readonly from: string; readonly to: string };
  /** Events that go as a whole: their text, or the field, matches. */
  readonly discard?: { readonly pattern: string; readonly field?: string };
}

export interface LogPipelineSpec {
  /** Absent: `pods`. */
  readonly sources?: readonly LogSourceName[];
  /** For the source `node`, beside its journal and Trimast's own logs. Absent: {@link usualNodeFiles}. */
  readonly nodeFiles?: readonly string[];
  /** Absent: all pods that the pipeline may see. */
  readonly pods?: {
    readonly selector?: LabelSelector;
    /** Only in `kube-system`. */
    readonly namespaces?: readonly string[];
    readonly excludedNamespaces?: readonly string[];
    readonly containers?: readonly string[];
  };
  readonly parse?: {
    readonly format?: LogFormat;
    /** Of `regex`: its named groups become fields. */
    readonly pattern?: string;
    /** Lines that do not match belong to the event before. */
    readonly firstLine?: string;
  };
  /** Of pods, to go with their events. */
  readonly annotations?: readonly string[];
  readonly rules?: readonly LogRule[];
  /** `type` names the protocol; the rest depends on it. */
  readonly output: LogPipelineOutput;
}

export interface LogPipelineOutput {
  readonly type: string;
  /** In place of a text: a {@link SecretText}. */
  readonly [setting: string]: unknown;
}

/** A text that is in a Secret of the pipeline's namespace. */
export interface SecretText {
  readonly secretKeyRef: { readonly name: string; readonly key: string };
}

export interface LogPipelineProblem {
  readonly node: string;
  readonly message: string;
  readonly since: string;
}

/** Of `status.dropped.nodes`. A further node displaces the one that has gone longest without a drop. */
export const maxDroppingNodes = 5_000;

/** The total of all nodes, and the latest drop. */
export interface LogPipelineDrops {
  readonly events: number;
  readonly node: string;
  readonly reason: string;
  readonly time: string;
  /** The total of each node. */
  readonly nodes?: readonly { readonly node: string; readonly events: number }[];
}

export interface LogPipeline {
  readonly apiVersion?: string;
  readonly kind?: string;
  readonly metadata: ObjectMeta;
  readonly spec: LogPipelineSpec;
  readonly status?: {
    readonly message?: string;
    readonly problems?: readonly LogPipelineProblem[];
    readonly dropped?: LogPipelineDrops;
  };
}
