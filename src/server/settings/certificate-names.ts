/** The names that a master's certificate must have, and must no longer have. Pure. */
import { splitAddress } from '../load-config.ts';
import type { LiveSettings } from './live-settings.ts';
import { sharedNames } from './overlay.ts';

export interface CertificateNames {
  /** The host names and IP addresses of the master's own ports, and its external address. */
  readonly own: readonly string[];
  readonly shared: readonly string[];
  readonly retired: readonly string[];
}

export function certificateNames({ current, record }: Pick<LiveSettings, 'current' | 'record'>): CertificateNames {
  const { apiAddress, grpcAddress, raftAddress, etcdAddress } = current.members.find(
    ({ id }) => id === current.memberId,
  )!;
  const own = [apiAddress, grpcAddress, raftAddress, etcdAddress].flatMap((at) => (at ? [splitAddress(at).host] : []));
  if (current.externalAddress !== undefined) own.push(current.externalAddress);
  const shared = sharedNames(current);
  const kept = [current.name, ...own, ...shared];
  return { own, shared, retired: record.retiredNames.filter((name) => !kept.includes(name)) };
}
