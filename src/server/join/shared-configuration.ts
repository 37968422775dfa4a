/**
 * Extracts the shared part of a master's configuration and the files that it names, for a new master. Every field is
 * shared, including fields of later versions, unless it is listed here as specific to one master.
 */
import { readFileSync, statSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import type { MasterConfig } from '../config.ts';
import type { MasterAnswer, SharedFile } from './types.ts';

const ownFields: ReadonlySet<string> = new Set<keyof MasterConfig>([
  ...(['name', 'memberId', 'found', 'join', 'identityKeyFile', 'dataDir', 'listen', 'members', 'tls', 'user'] as const),
  'externalAddress',
]);

/** Returns the configuration directory, which is the parent of the certificate directory. */
export function configurationFolder({ tls }: Pick<MasterConfig, 'tls'>): string {
  return dirname(dirname(tls.caFile));
}

export function sharedConfiguration(config: MasterConfig): Pick<MasterAnswer, 'config' | 'files' | 'elsewhere'> {
  const folder = configurationFolder(config);
  const usual = usualPlaces(config);
  const files = new Map<string, SharedFile>();
  const elsewhere = new Set<string>();
  const take = (path: string): string => {
    const inside = path.startsWith(`${folder}/`) ? relative(folder, path) : undefined;
    const place = usual.get(path) ?? inside;
    // Skips the audit log, because each master writes its own.
    if (path !== config.apiServer?.audit?.log?.path && isFile(path)) {
      if (place === undefined) elsewhere.add(path);
      else files.set(path, { path: place, content: readFileSync(path).toString('base64') });
    }
    return place ?? path;
  };
  const walk = (value: unknown): unknown => {
    if (typeof value === 'string') return value.startsWith('/') ? take(value) : value;
    if (Array.isArray(value)) return value.map(walk);
    if (value === null || typeof value !== 'object') return value;
    return Object.fromEntries(Object.entries(value).map(([name, part]) => [name, walk(part)]));
  };
  const shared = Object.fromEntries(Object.entries(config).filter(([name]) => !ownFields.has(name)));
  take(config.tls.caFile);
  // The new master needs the front proxy CA's key to renew its front proxy certificate.
  if (config.frontProxy) take(join(dirname(config.frontProxy.caFile), 'ca.key'));
  return { config: walk(shared) as MasterAnswer['config'], files: [...files.values()], elsewhere: [...elsewhere] };
}

/**
 * Returns `config` plus the stored settings in `current` that a new master's host must be prepared for: the virtual IP,
 * and a local backup directory with its schedule. The master's user is granted a capability or a directory only if the
 * configuration file requires it.
 */
export function withHostNeeds(config: MasterConfig, current: MasterConfig): MasterConfig {
  const { virtualAddress } = current.network;
  const { schedule, to } = current.backup ?? {};
  return {
    ...config,
    network: { ...config.network, ...(virtualAddress !== undefined && { virtualAddress }) },
    ...(schedule && to?.startsWith('/') && { backup: { ...(config.backup ?? { keepManual: true }), schedule, to } }),
  };
}

/** Maps the files that every master needs to their standard paths on a new master, wherever they are on this host. */
function usualPlaces({ tls, signing, serviceAccountKeyFile, frontProxy }: MasterConfig): ReadonlyMap<string, string> {
  return new Map([
    ...(frontProxy
      ? ([
          [frontProxy.certFile, 'pki/front-proxy/front-proxy.crt'],
          [frontProxy.keyFile, 'pki/front-proxy/front-proxy.key'],
          [join(dirname(frontProxy.caFile), 'ca.key'), 'pki/front-proxy/ca.key'],
          [frontProxy.caFile, 'pki/front-proxy/ca.crt'],
        ] as const)
      : []),
    [serviceAccountKeyFile, 'pki/service-account.key'],
    ...(signing ? ([[signing.keyFile, 'pki/ca.key']] as const) : []),
    [tls.caFile, 'pki/ca.crt'],
  ]);
}

function isFile(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false })?.isFile() ?? false;
}
