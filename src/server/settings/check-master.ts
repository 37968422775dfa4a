/**
 * Checks whether this master could run with proposed settings. Every reachable master runs this check before a change
 * is stored.
 */
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { isDeepStrictEqual } from 'node:util';
import { openTarget } from '../../backup/index.ts';
import { parseCredentials, resolveS3Settings } from '../../backup/s3/credentials.ts';
import { sleep } from '../../lib/async/sleep.ts';
import { rangeContains, rangesOverlap } from '../../network/range.ts';
import type { BackupConfig, MasterConfig } from '../config.ts';
import { authoritiesKey, credentialsKey } from './keys.ts';
import { overlay, sharedNames } from './overlay.ts';
import type { CheckRequest } from './types.ts';

export const probeTimeoutMs = 20_000;
const netAdminBit = 1n << 12n;

/** Returns the problems. Only the settings that the change affects are probed. */
export async function checkMaster(base: MasterConfig, current: MasterConfig, request: CheckRequest): Promise<string[]> {
  const { config: next, problems } = overlay(base, request.values);
  if (problems.length > 0) return [...problems];
  const found: (string | undefined)[] = [];
  if (!base.signing && sharedNames(next).some((name) => !sharedNames(current).includes(name)))
    found.push('the master has no CA key ("signing" in master.json), so it cannot add names to its certificate');
  const { virtualAddress } = next.network;
  if (virtualAddress !== undefined && virtualAddress !== current.network.virtualAddress)
    found.push(virtualAddressProblem(virtualAddress));
  const known = current.network.additionalPodCidrs ?? [];
  for (const range of next.network.additionalPodCidrs ?? [])
    if (!known.includes(range)) found.push(podRangeProblem(range, known));
  const destination = ({ backup }: MasterConfig) => [backup?.to, backup?.s3];
  const hasNewFiles = request.changed.some((key) => key === credentialsKey || key === authoritiesKey);
  if (next.backup && (hasNewFiles || !isDeepStrictEqual(destination(next), destination(current))))
    found.push(await destinationProblem(next.backup, request));
  return found.filter((problem) => problem !== undefined);
}

/**
 * Checks that the range overlaps no local subnet. Ignores subnets in the `known` pod ranges, which exist on a master
 * that is also a worker.
 */
function podRangeProblem(range: string, known: readonly string[]): string | undefined {
  const subnet = Object.values(networkInterfaces())
    .flatMap((addresses) => addresses ?? [])
    .find(({ cidr }) => cidr !== null && rangesOverlap(cidr, range) && !known.some((one) => rangesOverlap(cidr, one)));
  return subnet && `the pod range ${range} overlaps the master's subnet ${subnet.cidr}`;
}

function virtualAddressProblem(address: string): string | undefined {
  const own = Object.values(networkInterfaces()).flatMap((addresses) => addresses ?? []);
  if (!own.some(({ cidr, internal }) => !internal && cidr !== null && rangeContains(cidr, address)))
    return `network.virtualAddress ${address} is not in any of the master's subnets`;
  const capabilities = /^CapEff:\s*(\w+)/m.exec(readFileSync('/proc/self/status', 'utf8'))?.[1] ?? '0';
  if ((BigInt(`0x${capabilities}`) & netAdminBit) !== 0n) return undefined;
  return 'network.virtualAddress needs the capability CAP_NET_ADMIN, which this master lacks: set the address in master.json, and restart the master';
}

/** Probes the destination with the operations of a scheduled backup: list, write and delete. */
async function destinationProblem(backup: BackupConfig, request: CheckRequest): Promise<string | undefined> {
  const { to } = backup;
  // systemd sets this variable, and deletes a service's private /tmp when it stops.
  if (process.env.INVOCATION_ID !== undefined && /^\/(var\/)?tmp(\/|$)/.test(to) && hasPrivateTmp())
    return `backup.to ${to} is in the private temporary directory of the master's systemd service, which is deleted when the service stops`;
  const probe = async () => {
    const target = openTarget(to, to.startsWith('s3://') ? s3Settings(backup, request) : {});
    const name = `trimast-probe-${randomBytes(6).toString('hex')}`;
    await target.list();
    await target.write(name, probeContent());
    await target.remove(name);
  };
  const timeout = async () => {
    await sleep(probeTimeoutMs, { ref: false });
    throw new Error(`no answer within ${probeTimeoutMs / 1000} s`);
  };
  return Promise.race([probe(), timeout()]).then(
    () => undefined,
    ({ message }: Error) => {
      const advice = message.includes('EACCES')
        ? ` (create the directory for the user with ID ${process.getuid?.()})`
        : '';
      return `backup.to ${to} cannot be used: ${message}${advice}`;
    },
  );
}

function hasPrivateTmp(): boolean {
  return /systemd-private-\S+ \/tmp /.test(readFileSync('/proc/self/mountinfo', 'utf8'));
}

/** Takes the proposed credentials and CAs from the request, because they are not in files yet. */
function s3Settings({ s3 = {} }: BackupConfig, { values, credentials }: CheckRequest) {
  const authorities = values[authoritiesKey] as string | undefined;
  const settings = resolveS3Settings(
    { ...s3, ...(credentials && { credentialsFile: undefined }), ...(authorities && { caFile: undefined }) },
    { ...process.env, ...parseCredentials(credentials ?? '') },
  );
  return authorities ? { ...settings, extraCa: Buffer.from(authorities) } : settings;
}

async function* probeContent(): AsyncGenerator<Uint8Array> {
  yield Buffer.from('A write test by "trimast config". It can be deleted.\n');
}
