/**
 * Loads the file of `trimast master --config F` and reports precise errors. It validates each field's type first, then
 * the combinations.
 */

import { isIP } from 'node:net';
import { dirname, resolve } from 'node:path';
import { resolveApiServerConfig } from '../apiserver/config.ts';
import { openTarget, parseSchedule } from '../backup/index.ts';
import { parsePool } from '../cloud/index.ts';
import { ConfigError } from '../lib/config/config-error.ts';
import { readConfig } from '../lib/config/read-config.ts';
import { bgpProblem } from '../network/bgp/config.ts';
import { externalAddressProblem } from '../network/external-address.ts';
import { rangeProblem } from './check-ranges.ts';
import { readEpoch } from './cluster/epoch-file.ts';
import type { ApiServerConfig, BackupConfig, MasterConfig, MasterMember } from './config.ts';
import { masterFields } from './config-fields.ts';
import { disableProblem } from './disable.ts';
import { additionalRangeProblem } from './pod-ranges.ts';

export { ConfigError, resolveApiServerConfig };

/**
 * Calls `onUnknown` with a warning for each field that this version does not know.
 * @throws ConfigError
 */
export function loadMasterConfig(file: string, onUnknown: (message: string) => void = () => undefined): MasterConfig {
  const config = resolveMasterConfig(readConfig(file, masterFields, onUnknown), dirname(resolve(file)), file);
  const { epoch } = readEpoch(config);
  return epoch === (config.epoch ?? 1) ? config : { ...config, epoch };
}

/** Validates the configuration and makes its paths absolute. */
export function resolveMasterConfig(config: MasterConfig, folder: string, file: string): MasterConfig {
  const fail = (field: string, problem: string): never => {
    throw new ConfigError(`${file}: ${field} ${problem}`);
  };
  for (const field of ['name', 'clusterId', 'dataDir', 'serviceAccountKeyFile'] as const) {
    if (typeof config[field] !== 'string' || config[field] === '') fail(field, 'must be a non-empty string');
  }
  if (!Array.isArray(config.members) || config.members.length === 0) fail('members', 'must list at least this master');
  for (const field of ['found', 'join'] as const)
    if (config[field] !== undefined && typeof config[field] !== 'boolean') fail(field, 'must be true or false');
  if (config.found && config.join)
    fail(
      'found',
      'and join are both true: set "found" only for a new cluster, and "join" only for an existing cluster',
    );
  const ids = new Set<number>();
  for (const [index, member] of config.members.entries()) checkMember(member, `members[${index}]`, ids, fail);
  if (!ids.has(config.memberId)) fail('memberId', `is ${config.memberId}, which is not the id of any of the members`);
  for (const field of ['podCidr', 'serviceCidr', 'clusterDomain'] as const) {
    if (typeof config.network?.[field] !== 'string') fail(`network.${field}`, 'must be a string');
  }
  const hosts = config.members.map(({ apiAddress }) => splitAddress(apiAddress).host);
  const wrong = rangeProblem(config.network, hosts);
  if (wrong) fail(`network.${wrong.field}`, wrong.problem);
  const wrongAdded = additionalRangeProblem(config.network);
  if (wrongAdded) fail('network.additionalPodCidrs', wrongAdded);
  for (const [index, pool] of (config.network.loadBalancerPools ?? []).entries()) {
    try {
      parsePool(pool);
    } catch (error) {
      fail(`network.loadBalancerPools[${index}]`, `is wrong: ${(error as Error).message}`);
    }
  }
  const { bgp } = config.network;
  const wrongBgp = bgp && bgpProblem(bgp);
  if (wrongBgp) fail(`network.bgp.${wrongBgp.field}`, wrongBgp.problem);
  if (bgp && !config.network.loadBalancerPools?.length)
    fail('network.bgp', 'requires at least one pool in network.loadBalancerPools');
  if (config.cloud && !/^unix:./.test(config.cloud.address)) {
    try {
      splitAddress(config.cloud.address);
    } catch {
      fail('cloud.address', `is ${JSON.stringify(config.cloud.address)}, but must be unix:PATH or HOST:PORT`);
    }
  }
  if (config.listen !== undefined && isIP(config.listen) === 0)
    fail(
      'listen',
      `is ${JSON.stringify(config.listen)}, but must be an IP address of this machine, or :: for all addresses`,
    );
  const { virtualAddress } = config.network;
  if (virtualAddress !== undefined && isIP(virtualAddress) === 0)
    fail('network.virtualAddress', `is "${virtualAddress}", which is not an IP address`);
  const wrongExternal = config.externalAddress !== undefined && externalAddressProblem(config.externalAddress);
  if (wrongExternal) fail('externalAddress', wrongExternal);
  const path = (value: string) => resolve(folder, value);
  const epoch = config.epoch ?? 1;
  if (!Number.isSafeInteger(epoch) || epoch < 1) fail('epoch', 'must be a whole number of at least 1');
  const lifelinePort = config.lifelinePort ?? 0;
  if (!Number.isSafeInteger(lifelinePort) || lifelinePort < 0 || lifelinePort > 65_535)
    fail('lifelinePort', `is ${JSON.stringify(lifelinePort)}, but must be a port: a whole number up to 65535`);
  return {
    ...config,
    ...(config.backup && { backup: checkBackup(config.backup, path, fail) }),
    dataDir: path(config.dataDir),
    ...(config.identityKeyFile !== undefined && { identityKeyFile: path(config.identityKeyFile) }),
    serviceAccountKeyFile: path(config.serviceAccountKeyFile),
    ...(config.apiServer && { apiServer: checkApiServer(config.apiServer, path, fail) }),
    ...(config.schedulerConfigFile !== undefined && { schedulerConfigFile: path(config.schedulerConfigFile) }),
    ...(config.cloud?.caFile !== undefined && { cloud: { ...config.cloud, caFile: path(config.cloud.caFile) } }),
    ...(config.disable && { disable: checkDisabled(config.disable, fail) }),
    ...(config.signing && {
      signing: { certFile: path(config.signing.certFile), keyFile: path(config.signing.keyFile) },
    }),
    ...(config.frontProxy && {
      frontProxy: {
        caFile: path(config.frontProxy.caFile),
        certFile: path(config.frontProxy.certFile),
        keyFile: path(config.frontProxy.keyFile),
      },
    }),
    tls: { caFile: path(config.tls.caFile), certFile: path(config.tls.certFile), keyFile: path(config.tls.keyFile) },
  };
}

function checkApiServer(
  config: ApiServerConfig,
  path: (value: string) => string,
  fail: (field: string, problem: string) => never,
): ApiServerConfig {
  try {
    return resolveApiServerConfig(config, path);
  } catch (error) {
    return fail('apiServer:', (error as Error).message);
  }
}

function checkDisabled(names: readonly string[], fail: (field: string, problem: string) => never): readonly string[] {
  const unknown = disableProblem(names);
  if (unknown !== undefined) fail('disable', unknown);
  return names;
}

function checkBackup(
  backup: BackupConfig,
  path: (value: string) => string,
  fail: (field: string, problem: string) => never,
): BackupConfig {
  const { credentialsFile, caFile } = backup.s3 ?? {};
  const s3 = backup.s3
    ? {
        ...backup.s3,
        ...(credentialsFile && { credentialsFile: path(credentialsFile) }),
        ...(caFile && { caFile: path(caFile) }),
      }
    : undefined;
  const resolved = {
    ...backup,
    to: String(backup.to).startsWith('s3://') ? backup.to : path(backup.to),
    ...(s3 && { s3 }),
  };
  try {
    parseSchedule(backup.schedule);
    openTarget(resolved.to, s3);
  } catch (error) {
    fail('backup', (error as Error).message);
  }
  if (backup.keep !== undefined && !(Number.isSafeInteger(backup.keep) && backup.keep > 0))
    fail('backup.keep', 'must be a whole number of at least 1');
  if (backup.notBefore !== undefined && Number.isNaN(Date.parse(backup.notBefore)))
    fail('backup.notBefore', 'must be a time such as 2030-01-31T12:00:00Z');
  return resolved;
}

function checkMember(
  member: MasterMember,
  where: string,
  ids: Set<number>,
  fail: (field: string, problem: string) => never,
): void {
  if (!Number.isSafeInteger(member.id) || member.id < 1) fail(`${where}.id`, 'must be a whole number of at least 1');
  if (ids.has(member.id)) fail(`${where}.id`, `is ${member.id}, which is already the id of another member`);
  ids.add(member.id);
  const addresses = ['apiAddress', 'grpcAddress', 'raftAddress'] as const;
  for (const field of member.etcdAddress === undefined ? addresses : ([...addresses, 'etcdAddress'] as const)) {
    try {
      splitAddress(member[field]!);
    } catch (error) {
      fail(`${where}.${field}`, (error as Error).message);
    }
  }
}

/** Splits an address such as `10.0.0.1:6443` or `[fd00::1]:6443` into host and port. */
export function splitAddress(address: string): { host: string; port: number } {
  const match = /^(?:\[([^\]]+)\]|([^:]+)):(\d+)$/.exec(address ?? '');
  const port = Number(match?.[3]);
  if (!match || port < 1 || port > 65535) throw new ConfigError(`must be HOST:PORT, but is ${JSON.stringify(address)}`);
  return { host: (match[1] ?? match[2])!, port };
}
