/** What the first page tells: the masters, the nodes with what they have, use and have promised, and pods that are not well. */
import { getJson } from './call.ts';
import { mayGetPath } from './rights.ts';

export interface Master {
  readonly name: string;
  readonly address: string;
  readonly answers: boolean;
  readonly leads: boolean;
  readonly role?: string;
  readonly term?: number;
  readonly revision?: number;
  readonly problem?: string;
}

/** Cores, bytes or pods. */
export interface Room {
  readonly of: number;
  /** By pods. Absent: this user may not see them. */
  readonly requested?: number;
  /** Absent: nobody has measured it. */
  readonly used?: number;
}

export interface NodeRoom {
  readonly name: string;
  /** Empty: it is ready. */
  readonly problem: string;
  readonly isCordoned: boolean;
  readonly cpu: Room;
  readonly memory: Room;
  readonly pods: Room;
}

/** Pods of one workload with the same status. Masters of earlier versions list each pod. */
export interface UnhealthyPod {
  readonly namespace: string;
  readonly name: string;
  readonly text: string;
  readonly workload?: { readonly kind: string; readonly name: string };
  readonly count?: number;
}

export interface Glance {
  /** The fullest of them first. Absent: this user may not see them. */
  readonly nodes?: readonly NodeRoom[];
  readonly nodeCount?: number;
  readonly pods?: readonly UnhealthyPod[];
}

export const mastersPath = '/debug/masters';

export interface SeenMasters {
  readonly masters: readonly Master[];
}

export const maySeeMasters = () => mayGetPath(mastersPath);

/** Undefined: this user may not see them. */
export async function findMasters(): Promise<readonly Master[] | undefined> {
  if (!maySeeMasters()) return undefined;
  return (await getJson<SeenMasters>(mastersPath)).masters;
}

export async function findGlance(namespace: string): Promise<Glance> {
  return getJson<Glance>(glancePath(namespace));
}

export function glancePath(namespace: string): string {
  return `/ui/glance?${new URLSearchParams({ namespace })}`;
}
