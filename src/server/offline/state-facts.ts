/** Reads facts about a stopped cluster from its state. */
import type { ServiceCIDR } from '../../api/generated/types/networking-v1.ts';
import { objectKey } from '../../apiserver/keys.ts';
import type { OfflineState } from './state-folder.ts';

const serviceCidrs = { group: 'networking.k8s.io', resource: 'servicecidrs' };

/**
 * Returns the ranges of the ServiceCIDR `kubernetes` in the format of `network.serviceCidr`, or undefined if the state
 * does not contain them.
 */
export function serviceCidrOf({ machine }: Pick<OfflineState, 'machine'>): string | undefined {
  const item = machine.state.get(objectKey(serviceCidrs, undefined, 'kubernetes'));
  if (!item) return undefined;
  return (JSON.parse(Buffer.from(item.value).toString('utf8')) as ServiceCIDR).spec?.cidrs?.join(',');
}
