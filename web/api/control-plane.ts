/** Fetches the state of the masters, certificates and backups. */
import { getJson } from './call.ts';
import type { Master } from './cluster.ts';
import { mayGetPath } from './rights.ts';
import { session } from './session.ts';

export interface DescribedMaster extends Master {
  /** The number of log entries by which the master lags. Absent if unknown. */
  readonly behind?: number;
  readonly beganMs?: number;
  readonly machine?: {
    readonly memoryBytes: number;
    readonly machineMemoryBytes: number;
    readonly disk?: { readonly freeBytes: number; readonly bytes: number };
  };
  readonly stateBytes?: number;
}

/** A period in which one master was the leader. */
export interface Reign {
  readonly term: number;
  readonly name: string;
  readonly fromMs: number;
  /** Absent while the master is still the leader. */
  readonly untilMs?: number;
}

export interface Backups {
  readonly configured: boolean;
  readonly lastAt?: string;
  readonly nextAt?: string;
  readonly problem?: string;
}

export interface ControlPlane {
  /** The current time on the master's clock, which all times in this response use. */
  readonly nowMs: number;
  readonly masters: readonly DescribedMaster[];
  /** The leadership history, which is known only from `sinceMs` on. */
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
  /** The names of the cluster members whose certificates the master does not know. */
  readonly unknown: readonly string[];
  readonly change?: { readonly step: string; readonly waitingFor: readonly string[] };
}

/** Whether the user may read the certificate status. It mirrors the masters' authorization rule for that endpoint. */
export const maySeeCertificates = () => session.value?.groups.includes('system:masters') ?? false;

/** @throws Failure */
export const findCertificates = () => getJson<Certificates>('/trimast/certificates');
