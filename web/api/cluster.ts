/** Fetches a summary of the cluster: the masters, the nodes' capacity, usage and requests, and unhealthy pods. */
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

/** A node's capacity and use of one resource, in cores, bytes or pods. */
export interface Room {
  readonly of: number;
  /** The sum of the pods' requests. Absent if the user may not list the pods of all namespaces. */
  readonly requested?: number;
  /** The measured usage. Absent if there is no measurement. */
  readonly used?: number;
}

export interface NodeRoom {
  readonly name: string;
  /** Why the node is not ready. Empty if it is ready. */
  readonly problem: string;
  readonly isCordoned: boolean;
  readonly cpu: Room;
  readonly memory: Room;
  readonly pods: Room;
}

/** A group of one workload's pods with the same status. Masters of earlier releases return one entry per pod. */
export interface UnhealthyPod {
  readonly namespace: string;
  readonly name: string;
  readonly text: string;
  readonly workload?: { readonly kind: string; readonly name: string };
  readonly count?: number;
}

export interface Glance {
  /** A limited number of nodes: those that are not ready, then the fullest. Absent if the user may not list nodes. */
  readonly nodes?: readonly NodeRoom[];
  readonly nodeCount?: number;
  readonly pods?: readonly UnhealthyPod[];
}

export const mastersPath = '/debug/masters';

export interface SeenMasters {
  readonly masters: readonly Master[];
}

export const maySeeMasters = () => mayGetPath(mastersPath);

/** Returns undefined if the user may not see the masters. */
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
