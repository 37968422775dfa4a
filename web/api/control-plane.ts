/** What the masters tell of themselves, and of certificates and backups. */
import { getJson } from './call.ts';
import type { Master } from './cluster.ts';
import { mayGetPath } from './rights.ts';
import { session } from './session.ts';

export interface DescribedMaster extends Master {
  /** Entries of the log. Absent: nobody can tell. */
  readonly behind?: number;
  readonly beganMs?: number;
  readonly machine?: {
    readonly memoryBytes: number;
    readonly machineMemoryBytes: number;
    readonly disk?: { readonly freeBytes: number; readonly bytes: number };
  };
  readonly stateBytes?: number;
}

/** One master's time at the head. */
export interface Reign {
  readonly term: number;
  readonly name: string;
  readonly fromMs: number;
  /** Absent: it still leads. */
  readonly untilMs?: number;
}

export interface Backups {
  readonly configured: boolean;
  readonly lastAt?: string;
  readonly nextAt?: string;
  readonly problem?: string;
}

export interface ControlPlane {
  /** By the master's clock, as all times in it. */
  readonly nowMs: number;
  readonly masters: readonly DescribedMaster[];
  /** Nothing is known of before `sinceMs`. */
  readonly leaders: { readonly sinceMs: number; readonly reigns: readonly Reign[] };
  readonly backups: Backups;
}

export const controlPlanePath = '/debug/control-plane';

export const maySeeControlPlane = () => mayGetPath(controlPlanePath);

/** @throws Failure */
export const findControlPlane = () => getJson<ControlPlane>(controlPlanePath);

export interface Certificate {
  readonly name: string;
  readonly beginsMs: number;
  readonly endsMs: number;
}

export interface Certificates {
  readonly nowMs: number;
  readonly authorities: readonly (Certificate & { readonly signs: boolean })[];
  readonly members: readonly (Certificate & { readonly kind: string })[];
  /** Members of which nobody has heard what they have. */
  readonly unknown: readonly string[];
  readonly change?: { readonly step: string; readonly waitingFor: readonly string[] };
}

/** As the masters' own rule is. */
export const maySeeCertificates = () => session.value?.groups.includes('system:masters') ?? false;

/** @throws Failure */
export const findCertificates = () => getJson<Certificates>('/trimast/certificates');
