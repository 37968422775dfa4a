/** Finds the Leases of external controllers, such as CSI sidecars, that do the same work as Trimast. */
import type { Lease } from '../../../api/generated/types/coordination-v1.ts';
import { resources } from '../../../api/types.ts';
import type { ControllerContext } from '../../runtime/context.ts';
import { isHeld } from './sidecars.ts';

type Reader = Pick<ControllerContext, 'client' | 'clock'>;

/** Lists the Leases with this name in all namespaces. */
export async function leasesNamed({ client }: Reader, name: string): Promise<readonly Lease[]> {
  const { items } = await client.list<Lease>(resources.leases, {
    fieldSelector: `metadata.name=${name}`,
    resourceVersion: '0',
  });
  return items;
}

export async function isLeaseHeld(context: Reader, name: string): Promise<boolean> {
  return (await leasesNamed(context, name)).some((lease) => isHeld(lease, context.clock.nowMs()));
}
