/** The fields that differ between Events that a component writes with the same reason. */
import type { Event, ObjectReference } from '../api/generated/types/core-v1.ts';

export interface Occurrence {
  readonly name: string;
  readonly involvedObject: ObjectReference;
  readonly message: string;
  readonly count: number;
  /** RFC 3339 in whole seconds. */
  readonly firstTimestamp: string;
  readonly lastTimestamp: string;
}

export function eventWith(common: Event, { name, ...own }: Occurrence): Event {
  return { ...common, ...own, metadata: { ...common.metadata, name } };
}
