/** What is particular about one of many Events that a component writes for the same reason. */
import type { Event, ObjectReference } from '../api/generated/types/core-v1.ts';

export interface Occurrence {
  /** Of the Event. */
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
