/**
 * Detects the Kubernetes CSI sidecars that a driver's manifests may include, which replace Trimast's built-in
 * controllers. A sidecar is recognized by its Lease, held or not, or by an annotation on the CSIDriver. Pure.
 */
import type { Lease } from '../../../api/generated/types/coordination-v1.ts';
import type { CSIDriver } from '../../../api/generated/types/storage-v1.ts';

export type SidecarWork = 'provision' | 'attach' | 'resize' | 'snapshot';

/** The value `own` declares that the driver has sidecars, even if they hold no Lease. */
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
