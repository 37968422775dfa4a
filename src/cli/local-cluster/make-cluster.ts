/** Plans a new local cluster and saves its `cluster.json`, or opens the existing one. */
import { createServer } from 'node:net';
import { openTarget } from '../../backup/index.ts';
import type { ApiServerConfig } from '../../server/config.ts';
import { apiServerFields } from '../../server/config-fields.ts';
import { CliError } from '../cli-error.ts';
import { checkEncryption } from '../host/check-encryption.ts';
import { detectRuntime } from '../host/detect-runtime.ts';
import { occupiedRanges } from '../host/namespaces.ts';
import { readAgentSettings, readPart } from '../host/read-part.ts';
import {
  applyScheduleOptions,
  defaultBackup,
  type ScheduleOptions,
  storedS3Options,
} from '../recovery/backup-schedule.ts';
import { clusterExists, loadCluster, saveCluster } from './cluster-file.ts';
import { ignoredOptionsWarning } from './ignored-options.ts';
import type { ClusterPaths } from './paths.ts';
import { type Cluster, type IpFamilies, ipFamilies, membersOfKind, planCluster, portBlocks } from './topology.ts';

export interface ClusterRequest extends ScheduleOptions {
  readonly masters?: number | undefined;
  readonly workers?: number | undefined;
  readonly hollow?: number | undefined;
  readonly nodeGraceSeconds?: number | undefined;
  readonly evictionSeconds?: number | undefined;
  readonly scrubSeconds?: number | undefined;
  /** In milliseconds. */
  readonly recoverAfter?: number | undefined;
  readonly certificateMinutes?: number | undefined;
  readonly ipFamily?: string | undefined;
  readonly virtualAddress?: string | undefined;
  readonly encryptPodTraffic?: boolean | undefined;
  readonly disable?: readonly string[] | undefined;
  readonly apiserverConfig?: string | undefined;
  readonly agentConfig?: string | undefined;
  readonly cloudProvider?: string | undefined;
}

export interface MadeCluster {
  readonly cluster: Cluster;
  readonly isNew: boolean;
  /** Why this host and user can or cannot run real containers. An existing cluster keeps its runtime regardless. */
  readonly reason: string;
}

export async function makeCluster(paths: ClusterPaths, request: ClusterRequest): Promise<MadeCluster> {
  const { runtime, reason } = detectRuntime();
  if (clusterExists(paths)) {
    const cluster = loadCluster(paths);
    refuseChanges(cluster, paths, request);
    process.stderr.write(ignoredOptionsWarning(request));
    return { cluster, isNew: false, reason };
  }
  const nodeLifecycle = {
    ...(request.nodeGraceSeconds !== undefined && { graceMs: request.nodeGraceSeconds * 1000 }),
    ...(request.evictionSeconds !== undefined && { evictionMs: request.evictionSeconds * 1000 }),
  };
  if (request.encryptPodTraffic && runtime === 'containerd') await checkEncryption(agentSettings(request));
  const usedPorts = runtime === 'hollow' ? await findUsedPorts() : new Set<number>();
  try {
    const cluster = planCluster({
      hash: paths.hash,
      masters: request.masters ?? 3,
      workers: request.workers ?? 2,
      hollow: request.hollow ?? 0,
      runtime,
      occupied: runtime === 'containerd' ? await occupiedRanges() : [],
      isFree: (first, count) => ![...usedPorts].some((port) => port >= first && port < first + count),
      ...(Object.keys(nodeLifecycle).length > 0 && { nodeLifecycle }),
      backup: backupConfig(paths, request),
      ipFamily: ipFamilyOf(request),
      virtualAddress: request.virtualAddress,
      disable: await disabledParts(request),
      encryptPodTraffic: request.encryptPodTraffic,
      apiServer: apiServerConfig(request),
      agent: agentSettings(request),
      cloud: request.cloudProvider === undefined ? undefined : { address: request.cloudProvider },
      scrubPauseMs: request.scrubSeconds === undefined ? undefined : request.scrubSeconds * 1000,
      recoverAfterMs: request.recoverAfter,
      certificateMinutes: request.certificateMinutes,
    });
    saveCluster(paths, cluster);
    return { cluster, isNew: true, reason };
  } catch (error) {
    if (error instanceof RangeError) throw new CliError(error.message, { cause: error, exitCode: 2 });
    throw error;
  }
}

/** @throws CliError for an unknown IP family */
function ipFamilyOf({ ipFamily }: ClusterRequest): IpFamilies | undefined {
  const known = ipFamilies.find((family) => family === ipFamily);
  if (ipFamily !== undefined && !known)
    throw new CliError(
      `--ip-family ${ipFamily}: expected ${ipFamilies.slice(0, -1).join(', ')} or ${ipFamilies.at(-1)}`,
      { exitCode: 2 },
    );
  return known;
}

/** @throws CliError for an invalid schedule or target */
function backupConfig(paths: ClusterPaths, request: ClusterRequest): Cluster['backup'] {
  const backup = applyScheduleOptions(defaultBackup(paths.backupsDir, request, Date.now()), request);
  if (!backup) return undefined;
  const s3 = storedS3Options(request);
  try {
    openTarget(backup.to, s3);
  } catch (error) {
    throw new CliError((error as Error).message, { cause: error, exitCode: 2 });
  }
  return { ...backup, ...(Object.keys(s3).length > 0 && { s3 }) };
}

/** Reads `--apiserver-config`, whose paths are relative to the file. @throws CliError that names the invalid field */
function apiServerConfig({ apiserverConfig: file }: ClusterRequest): Cluster['apiServer'] {
  return file === undefined ? undefined : readPart<ApiServerConfig>('--apiserver-config', file, apiServerFields);
}

function agentSettings({ agentConfig: file }: ClusterRequest): Cluster['agent'] {
  return file === undefined ? undefined : readAgentSettings(file);
}

/** @throws CliError for an unknown name */
async function disabledParts({ disable }: ClusterRequest): Promise<Cluster['disable']> {
  if (!disable) return undefined;
  const { disableProblem } = await import('../../server/disable.ts');
  const problem = disableProblem(disable);
  if (problem !== undefined) throw new CliError(`--disable ${problem}`, { exitCode: 2 });
  return disable;
}

/** Rejects options that would change an existing cluster's IP family or number of nodes. */
function refuseChanges(cluster: Cluster, paths: ClusterPaths, request: ClusterRequest): void {
  const agents = membersOfKind(cluster, 'agent');
  const now = {
    workers: agents.filter((agent) => agent.worker !== undefined).length,
    hollow: agents.find((agent) => agent.worker === undefined)?.hollowNodes ?? 0,
  };
  const { ipv6, podCidr } = cluster.network;
  const family: IpFamilies = ipv6 ? 'dual' : podCidr.includes(':') ? 'ipv6' : 'ipv4';
  const asked = ipFamilyOf(request);
  if (asked !== undefined && asked !== family)
    throw new CliError(
      `--ip-family ${asked}: the cluster in ${paths.dir} was created with --ip-family ${family}. ` +
        'Create another cluster with --dir, or start over after "trimast down --purge".',
      { exitCode: 2 },
    );
  // The number of masters may differ, because `up` then resizes the cluster.
  for (const key of ['workers', 'hollow'] as const) {
    if (request[key] === undefined || request[key] === now[key]) continue;
    throw new CliError(
      `--${key} ${request[key]}: the cluster in ${paths.dir} was created with --${key} ${now[key]}. ` +
        'Create another cluster with --dir, or start over after "trimast down --purge".',
      { exitCode: 2 },
    );
  }
}

/** A sample of the offsets within a port block that a small cluster uses. */
const probedOffsets = [0, 4, 5, 6, 8, 12, 101, 102];

/** Returns the probed ports of the planning range that are in use. */
async function findUsedPorts(): Promise<Set<number>> {
  const used = new Set<number>();
  const ports: number[] = [];
  for (let block = 0; block < portBlocks.count; block++) {
    for (const offset of probedOffsets) ports.push(portBlocks.start + block * portBlocks.size + offset);
  }
  await Promise.all(
    ports.map(async (port) => {
      if (!(await canListen(port))) used.add(port);
    }),
  );
  return used;
}

function canListen(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(false));
    server.listen({ host: '127.0.0.1', port, exclusive: true }, () => server.close(() => resolve(true)));
  });
}
