/** What travels from a log to a receiver: one event of a container, of the node, or of the cluster, with where it came from. */

/** Where events come from. All events of a source share one object, so that receivers' forms of it can be made once and kept. */
export interface LogSource {
  /** `file`: one of the node. `forward`: another agent sent it, of something that is no pod. */
  readonly kind: 'container' | 'journal' | 'file' | 'audit' | 'event' | 'forward';
  readonly node: string;
  readonly namespace?: string;
  readonly pod?: string;
  readonly podUid?: string;
  readonly container?: string;
  /** How often the container had been restarted. */
  readonly attempt?: number;
  readonly image?: string;
  /** Of Fluentd's forward protocol. */
  readonly tag?: string;
  /** The path of a node file. */
  readonly file?: string;
  readonly labels: Readonly<Record<string, string>>;
  /** Only those that the pipeline chose. */
  readonly annotations: Readonly<Record<string, string>>;
}

export type FieldValue =
  | string
  | number
  | boolean
  | null
  | readonly FieldValue[]
  | { readonly [name: string]: FieldValue };

export interface LogRecord {
  readonly source: LogSource;
  /** The same for the same line however often it is sent, and different for every other: receivers drop doubles by it. */
  readonly id: string;
  /** Nanoseconds since 1970, as the runtime wrote them. */
  readonly timeNs: bigint;
  readonly stream: 'stdout' | 'stderr' | '';
  /** The event's text as it was written, several lines joined by line ends; empty once everything is in the fields. */
  readonly text: string;
  /** What a parser found, after rules have dropped or masked some of it. */
  readonly fields: Readonly<Record<string, FieldValue>>;
}
