/** Derives the files and capabilities that a master needs from its configuration, without loading the master's code. */
import { readFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { readConfigObject } from '../../lib/config/read-config.ts';
import type { MasterConfig } from '../../server/config.ts';

const firstUnprivilegedPort = 1_024;

export type Capability = 'net_admin' | 'net_bind_service';

/** All paths are absolute. */
export interface MasterNeeds {
  readonly configFile: string;
  readonly dataDir: string;
  /** The directories in which the master renews certificates and stores its identity and epoch. */
  readonly keyDirectories: readonly string[];
  readonly backupDirectory: string | undefined;
  readonly auditLog: string | undefined;
  /**
   * The configuration file and the files that it names, except the identity key. The master must be able to read them.
   */
  readonly files: readonly string[];
  /** The sockets of a cloud provider or KMS plugin. */
  readonly sockets: readonly string[];
  readonly capabilities: readonly Capability[];
}

/** Parses the configuration without validating it; the master does that when it starts. @throws ConfigError */
export function readUnchecked(configFile: string): MasterConfig {
  return readConfigObject(configFile) as unknown as MasterConfig;
}

export function needsOf(config: MasterConfig, configFile: string): MasterNeeds {
  const path = (value: string) => resolve(dirname(configFile), value);
  const { backup, apiServer, cloud, tls, signing, frontProxy } = config;
  const auditLog = apiServer?.audit?.log?.path;
  const renewed = [tls.certFile, tls.caFile, signing?.keyFile, frontProxy?.certFile, config.identityKeyFile];
  const encryption = apiServer?.encryption?.configurationFile;
  const { identityKeyFile: _, ...named } = config;
  return {
    configFile,
    dataDir: path(config.dataDir),
    keyDirectories: [...new Set(renewed.flatMap((file) => (file === undefined ? [] : dirname(path(file)))))],
    backupDirectory: backup && !backup.to.startsWith('s3://') ? path(backup.to) : undefined,
    auditLog: auditLog === undefined || auditLog === '-' ? undefined : path(auditLog),
    files: [...new Set([configFile, ...namedFiles(named).map(path)])],
    sockets: [...socketsIn(cloud?.address ?? ''), ...(encryption ? socketsIn(readIfThere(path(encryption))) : [])],
    capabilities: capabilitiesOf(config),
  };
}

function capabilitiesOf({ members, memberId, lifelinePort = 0, network }: MasterConfig): Capability[] {
  const { apiAddress, grpcAddress, raftAddress, etcdAddress } = members.find(({ id }) => id === memberId) ?? {};
  const ports = [apiAddress, grpcAddress, raftAddress, etcdAddress].map((one) => Number(one?.split(':').at(-1)));
  const isPrivileged = (port: number) => port > 0 && port < firstUnprivilegedPort;
  return [
    ...(network.virtualAddress === undefined ? [] : (['net_admin'] as const)),
    ...([...ports, lifelinePort].some(isPrivileged) ? (['net_bind_service'] as const) : []),
  ];
}

function namedFiles(value: unknown, name = ''): string[] {
  if (typeof value === 'string') return name.endsWith('File') ? [value] : [];
  if (value === null || typeof value !== 'object') return [];
  return Object.entries(value).flatMap(([key, inner]) => namedFiles(inner, key));
}

/**
 * Returns the Unix socket paths in `text`. Abstract sockets (`unix:///@name`) are omitted, because they have no owner.
 */
function socketsIn(text: string): string[] {
  const lines = text.replace(/^\s*#.*$/gm, '');
  return [...lines.matchAll(/unix:\/*(\/[^\s"',}@/][^\s"',}]*)/g)].map(([, path]) => path!);
}

/** Returns an empty string if the file cannot be read. The master reports that error itself. */
function readIfThere(file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    return '';
  }
}
