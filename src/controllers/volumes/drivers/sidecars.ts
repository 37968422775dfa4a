/**
 * A driver's own manifests may bring programs that do this cluster's part: the sidecars of the Kubernetes project. They show themselves by a Lease,
 * held or not, or the driver's object says so. Pure.
 */
import type { Lease } from '../../../api/generated/types/coordination-v1.ts';
import type { CSIDriver } from '../../../api/generated/types/storage-v1.ts';

export type SidecarWork = 'provision' | 'attach' | 'resize' | 'snapshot';

/** With the value `own`: the driver has sidecars, though they hold no Lease. */
export const sidecarsAnnotation = 'trimast.io/sidecars';

const leasePrefixes: Readonly<Record<SidecarWork, string>> = {
  provision: '',
  attach: 'external-attacher-leader-',
  resize: 'external-resizer-',
  snapshot: 'external-snapshotter-leader-',
};

export function leaseNameOf(driver: string, work: SidecarWork): string {
  return leasePrefixes[work] + driver.replace(/[^a-zA-Z0-9-]/g, '-');
}

export function isHeld({ spec }: Lease, nowMs: number): boolean {
  const { holderIdentity, renewTime, leaseDurationSeconds = 0 } = spec ?? {};
  return (
    Boolean(holderIdentity) && renewTime !== undefined && Date.parse(renewTime) + leaseDurationSeconds * 1000 > nowMs
  );
}

export function hasOwnSidecars(driver: CSIDriver | undefined): boolean {
  return driver?.metadata?.annotations?.[sidecarsAnnotation] === 'own';
}
