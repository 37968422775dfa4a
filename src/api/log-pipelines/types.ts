/** The types of `logs.trimast.io/v1`, which select, transform and route logs. */
import type { LabelSelector, ObjectMeta } from '../generated/types/meta-v1.ts';
import type { GroupVersionResource } from '../types.ts';

export const logGroup = 'logs.trimast.io';
export const logApiVersion = `${logGroup}/v1`;
export const logPipelines = {
  group: logGroup,
  version: 'v1',
  resource: 'logpipelines',
} as const satisfies GroupVersionResource;

/** Pipelines in this namespace can read the logs of all namespaces. */
export const logSystemNamespace = 'kube-system';

/** A pod annotation: `off`, or a log format that overrides the pipeline's. */
export const logAnnotation = 'trimast.io/logs';
export const logsAreOff = 'off';

/** The formats `java`, `python`, `go` and `nodejs` are plain text in which each stack trace is one event. */
export const logFormats = ['text', 'json', 'logfmt', 'regex', 'java', 'python', 'go', 'nodejs'] as const;
export type LogFormat = (typeof logFormats)[number];

/**
 * The sources that a pipeline can send. Outside the system namespace, the log agent runs only pipelines whose sources
 * are in `ownLogSources`.
 */
export const logSources = ['pods', 'node', 'audit', 'events', 'received'] as const;
export type LogSourceName = (typeof logSources)[number];
export const ownLogSources: readonly LogSourceName[] = ['pods', 'events'];

/** The node log files that are read if a pipeline names none. */
export const usualNodeFiles: readonly string[] = ['/var/log/syslog', '/var/log/messages'];

/**
 * A transformation of log events. Exactly one of its members is set. Event fields are named by path, such as
 * `request.headers.cookie`.
 */
export interface LogRule {
  /** The field to remove. */
  readonly drop?: string;
  /** Replaces matches in `field`, or in the text and all fields if `field` is absent. */
  readonly mask?: { readonly pattern: string; readonly field?: string; readonly with?: string };
  readonly rename?: { readonly from: string; readonly to: string };
  /** Discards events whose text, or `field` if set, matches. */
  readonly discard?: { readonly pattern: string; readonly field?: string };
}

export interface LogPipelineSpec {
  /** Defaults to `pods`. */
  readonly sources?: readonly LogSourceName[];
  /**
   * The files that the source `node` reads, besides the journal and Trimast's own logs. Defaults to
   * {@link usualNodeFiles}.
   */
  readonly nodeFiles?: readonly string[];
  /** Defaults to all pods that the pipeline may read. */
  readonly pods?: {
    readonly selector?: LabelSelector;
    /** Allowed only for pipelines in `kube-system`. */
    readonly namespaces?: readonly string[];
    readonly excludedNamespaces?: readonly string[];
    readonly containers?: readonly string[];
  };
  readonly parse?: {
    readonly format?: LogFormat;
    /** The pattern for the format `regex`. Its named groups become fields. */
    readonly pattern?: string;
    /** Matches the first line of an event. Other lines are appended to the previous event. */
    readonly firstLine?: string;
  };
  /** The pod annotations to attach to events. */
  readonly annotations?: readonly string[];
  readonly rules?: readonly LogRule[];
  /** The destination. `type` names the protocol and determines the other settings. */
  readonly output: LogPipelineOutput;
}

export interface LogPipelineOutput {
  readonly type: string;
  /** A string in these settings may be replaced by a {@link SecretText}. */
  readonly [setting: string]: unknown;
}

/** A reference to a string in a Secret in the pipeline's namespace. */
export interface SecretText {
  readonly secretKeyRef: { readonly name: string; readonly key: string };
}

export interface LogPipelineProblem {
  readonly node: string;
  readonly message: string;
  readonly since: string;
}

/**
 * The maximum length of `status.dropped.nodes`. If the list is full, a new entry replaces that of the node whose latest
 * drop is oldest.
 */
export const maxDroppingNodes = 5_000;

/** The number of dropped events across all nodes, and the latest drop. */
export interface LogPipelineDrops {
  readonly events: number;
  readonly node: string;
  readonly reason: string;
  readonly time: string;
  /** The number of dropped events per node. */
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
