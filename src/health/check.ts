/**
 * The contract of a health check. A check observes facts through {@link Sources} and evaluates them with a pure
 * function. A master reads the facts from its own replica, and the command line reads them through the API, so that
 * `status` and `doctor` need neither a quorum nor masters of this version.
 */
import type { GroupVersionResource, TypedObject } from '../api/types.ts';
import type { ScheduleState } from '../backup/health.ts';
import type { Clock } from '../lib/clock.ts';
import { type Problem, problemOf } from './problem.ts';

/** A master whose admission to the cluster has begun, but that does not vote yet. */
export interface JoiningMaster {
  readonly id: number;
  readonly name: string;
  /** A `registered` master is not a member of Raft yet. */
  readonly phase: 'registered' | 'learner';
}

/** The fields of `/debug/status` that checks use. Masters of earlier versions, or without data, omit some. */
export interface MasterReport {
  readonly role?: string | undefined;
  readonly term?: number | undefined;
  readonly leaderId?: number | undefined;
  readonly problem?: string | undefined;
  /** The problems of other replicas, by member ID. */
  readonly problems?: Readonly<Record<string, string>> | undefined;
  /** It includes `keysWarning`, and a text that starts with `spaceWarning`. */
  readonly warnings?: readonly string[] | undefined;
  readonly keysWarning?: string | undefined;
  readonly spaceWarning?: string | undefined;
  readonly isStoreFull?: boolean | undefined;
  readonly joining?: readonly JoiningMaster[] | undefined;
  readonly backups?: ScheduleState | undefined;
}

export interface ObservedMaster {
  readonly id: number;
  readonly name: string;
  /** Undefined if the master did not respond. */
  readonly status: MasterReport | undefined;
  /** True if the observer cannot reach the masters' own addresses, so a missing status says nothing about this one. */
  readonly isOutOfReach?: boolean | undefined;
}

interface Validity {
  readonly name: string;
  readonly beginsMs: number;
  readonly endsMs: number;
}

export interface ObservedCertificates {
  readonly authorities: readonly Validity[];
  /** The certificates that the current members have reported, under their common names. */
  readonly members: readonly (Validity & { readonly kind: string })[];
}

/**
 * Selects what a check needs from the objects of one resource. A master caches the results until an object changes, so
 * a selection must be a constant, and `select` must be pure and return little.
 */
export interface Selection<Fact> {
  readonly resource: GroupVersionResource;
  /** Limits the read to this object. */
  readonly only?: { readonly namespace?: string; readonly name: string };
  /** Returns undefined for an object that is of no interest. */
  select(object: TypedObject): Fact | undefined;
}

/** Each method rejects if its facts cannot be read. */
export interface Sources {
  masters(): Promise<readonly ObservedMaster[]>;
  certificates(): Promise<ObservedCertificates>;
  /** Reads all namespaces from one replica. A resource that the cluster does not serve has no objects. */
  objects<Fact>(selection: Selection<Fact>): Promise<readonly Fact[]>;
}

/** A permission that already gives access to a check's facts. */
export type Permission =
  | { readonly type: 'path'; readonly path: string }
  | { readonly type: 'list'; readonly resource: GroupVersionResource; readonly isNamespaced?: boolean }
  | { readonly type: 'administrator' };

export interface Check {
  /** Completes the sentence "… could not be checked". */
  readonly name: string;
  /** A user needs one of these to see the check's problems. */
  readonly readers: readonly Permission[];
  run(sources: Sources, nowMs: number): Promise<Problem[]>;
}

/** Longer than a master waits for another one, and shorter than Prometheus waits for a scrape by default. */
export const checkTimeoutMs = 4_000;

/** Never rejects: a check that fails or times out becomes a problem itself. */
export async function runCheck(check: Check, sources: Sources, clock: Clock): Promise<Problem[]> {
  const { promise: timeout, reject } = Promise.withResolvers<never>();
  const cancel = clock.setTimer(checkTimeoutMs, () => reject(new Error(`no response in ${checkTimeoutMs / 1_000} s`)));
  try {
    return await Promise.race([check.run(sources, clock.nowMs()), timeout]);
  } catch (error) {
    const remedy = 'Correct that, and check again. Until then, problems there are not shown';
    return [checkFailed(check.name, (error as Error).message, remedy)];
  } finally {
    cancel();
  }
}

export function checkFailed(name: string, reason: string, remedy: string): Problem {
  return problemOf('check-failed', { kind: 'Check', name }, `${name} could not be checked: ${reason}`, remedy);
}

/** Stands for all checks if no master responds, not even through a load balancer. */
export const nothingChecked = checkFailed('the cluster', 'no master responds', 'Check again once a master does');
