/** The record that is sent to a receiver: one event of a container, the node or the cluster, with its source. */

/** The origin of events. Events of one source normally share one object, so outputs can cache its encoded form. */
export interface LogSource {
  /** `file` is a node log file. `forward` is an event from another agent that does not belong to a pod. */
  readonly kind: 'container' | 'journal' | 'file' | 'audit' | 'event' | 'forward';
  readonly node: string;
  readonly namespace?: string;
  readonly pod?: string;
  readonly podUid?: string;
  readonly container?: string;
  /** The container's restart count. */
  readonly attempt?: number;
  readonly image?: string;
  /** The tag from Fluentd's forward protocol. */
  readonly tag?: string;
  /** The path of a node file. */
  readonly file?: string;
  readonly labels: Readonly<Record<string, string>>;
  /**
   * For a local container, only the annotations that the pipeline selects. For a received event, those that its sender
   * included.
   */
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
  /** Identifies the event, and stays the same when this agent resends it, so that receivers can drop duplicates. */
  readonly id: string;
  /** The event's time in nanoseconds since 1970. */
  readonly timeNs: bigint;
  readonly stream: 'stdout' | 'stderr' | '';
  /**
   * The event's text after the rules have been applied, with multiple lines joined by newlines. Empty if the fields
   * contain all of it.
   */
  readonly text: string;
  /** The parsed fields, after the rules have been applied. */
  readonly fields: Readonly<Record<string, FieldValue>>;
}
