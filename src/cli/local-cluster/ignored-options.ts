/** Warns about options of `up` that an existing cluster ignores. Pure. */
import type { ClusterRequest } from './make-cluster.ts';

const flags = {
  nodeGraceSeconds: '--node-grace-seconds',
  evictionSeconds: '--eviction-seconds',
  scrubSeconds: '--scrub-seconds',
  recoverAfter: '--recover-after',
  certificateMinutes: '--certificate-minutes',
  virtualAddress: '--virtual-address',
  encryptPodTraffic: '--encrypt-pod-traffic',
  disable: '--disable',
  apiserverConfig: '--apiserver-config',
  agentConfig: '--agent-config',
  cloudProvider: '--cloud-provider',
  backupSchedule: '--backup-schedule',
  backupTo: '--backup-to',
  backupKeep: '--backup-keep',
  s3Endpoint: '--s3-endpoint',
  s3Region: '--s3-region',
  s3Credentials: '--s3-credentials',
} as const satisfies Partial<Record<keyof ClusterRequest, string>>;

/**
 * Returns the warning, or an empty string if no such option was given. It is not an error, because scripts repeat their
 * whole `up` command.
 */
export function ignoredOptionsWarning(request: ClusterRequest): string {
  const given: string[] = Object.entries(flags)
    .filter(([name]) => request[name as keyof typeof flags] !== undefined)
    .map(([, flag]) => flag);
  if (request.backup === false) given.push('--no-backup');
  return given.length === 0 ? '' : `warning: the cluster exists and keeps its settings; ignoring ${given.join(', ')}\n`;
}
