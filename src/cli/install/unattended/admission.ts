/**
 * The last phase of `init --config`, which lets the other hosts join. `admission.json` exists until it has finished, so
 * a repeated command continues here and does not touch the host again.
 *
 * - Every registration can be repeated, because the cluster refuses a token that was revoked.
 * - The master token is revoked once all listed masters vote, because a metadata service keeps it readable.
 * - The worker token becomes valid only then, because it could get a certificate for a missing master's addresses.
 *   Until then it is pending, so that it can be revoked.
 */
import { existsSync } from 'node:fs';
import { isReason } from '../../../api/status.ts';
import { readConfigObject } from '../../../lib/config/read-config.ts';
import { removeDurablySync } from '../../../lib/fs/durable-file.ts';
import { writeKept } from '../../../lib/fs/state-file.ts';
import { isSameAddress } from '../../../server/certificates/reserved-names.ts';
import type { PresharedToken } from '../../../server/join/preshared-token.ts';
import { describeError } from '../../cli-error.ts';
import type { Progress } from '../../progress.ts';
import type { MachinePaths } from '../machine-paths.ts';
import type { Wait } from './wait-for-hosts.ts';

export interface AdmittingCluster {
  /** The voters' IP addresses. */
  voters(): Promise<readonly string[]>;
  /** The IDs of the valid tokens. */
  tokens(): Promise<readonly string[]>;
  /** @throws ApiError Gone if the token was revoked, or registered with another expiry */
  register(token: PresharedToken, isPending: boolean): Promise<void>;
  revoke(id: string): Promise<void>;
}

export interface Admission {
  readonly paths: MachinePaths;
  readonly cluster: AdmittingCluster;
  readonly masters: readonly string[];
  readonly masterToken: PresharedToken;
  readonly workerToken: PresharedToken | undefined;
  readonly wait: Pick<Wait, 'pause'>;
  readonly progress: Pick<Progress, 'line' | 'done'>;
}

/** What any version of the file has named so far. */
interface AdmissionRecord {
  readonly masters: readonly string[];
  readonly masterTokenIds: readonly string[];
}

export function beginAdmission(paths: MachinePaths, masters: readonly string[]): void {
  writeKept(paths.admissionFile, { version: 1, masters, masterTokenIds: [] });
}

export function isAdmitting(paths: MachinePaths): boolean {
  return existsSync(paths.admissionFile);
}

/** @throws CliError after the time limit */
export async function admitHosts(admission: Admission): Promise<void> {
  const { paths, cluster, masters, masterToken, workerToken, wait, progress } = admission;
  const record = extendRecord(admission);
  if (workerToken && (await register(admission, workerToken, true)) === undefined) {
    const isValid = (await repeat(wait, () => cluster.tokens())).includes(workerToken.id);
    if (isValid) progress.line(`  Warning: the worker token ${workerToken.id} is valid already, from an earlier run.`);
    else progress.done(`the worker token ${workerToken.id} is pending until all masters vote`);
  }
  const problem = await register(admission, masterToken, false);
  const isNeeded = absent(masters, await repeat(wait, () => cluster.voters())).length > 0;
  if (isNeeded) report(progress, masterToken, problem);
  const dropped = await repeat(wait, async () => {
    const voters = await cluster.voters();
    const missing = absent(masters, voters);
    if (missing.length > 0) throw new Error(`not voting yet: ${missing.join(', ')}`);
    const valid = await cluster.tokens();
    for (const id of record.masterTokenIds) if (valid.includes(id)) await cluster.revoke(id);
    return absent(record.masters, voters);
  });
  progress.done(`all masters vote, and the master token ${masterToken.id} is revoked`);
  if (workerToken) await admitWorkers(admission, workerToken, dropped);
  removeDurablySync(paths.admissionFile);
}

/** `dropped` are the masters that only an earlier version of the file listed, and that do not vote. */
async function admitWorkers(admission: Admission, token: PresharedToken, dropped: readonly string[]): Promise<void> {
  const problem = await register(admission, token, false);
  report(admission.progress, token, problem);
  if (problem === undefined && dropped.length > 0)
    admission.progress.line(
      `  Warning: the file no longer lists ${dropped.join(', ')} in masters, so a holder of the worker token can get a certificate for those addresses. If a master will use one of them, run "trimast token revoke ${token.id}" now.`,
    );
}

function extendRecord({ paths, masters, masterToken }: Admission): AdmissionRecord {
  const earlier = readConfigObject(paths.admissionFile) as Partial<AdmissionRecord>;
  const record = {
    masters: [...new Set([...(earlier.masters ?? []), ...masters])],
    masterTokenIds: [...new Set([...(earlier.masterTokenIds ?? []), masterToken.id])],
  };
  writeKept(paths.admissionFile, { version: 1, ...record });
  return record;
}

function absent(masters: readonly string[], voters: readonly string[]): string[] {
  return masters.filter((one) => !voters.some((voter) => isSameAddress(one, voter)));
}

/** Returns the reason if the token can never become valid. */
function register(
  { cluster, wait }: Admission,
  token: PresharedToken,
  isPending: boolean,
): Promise<string | undefined> {
  const { id, role, endsMs } = token;
  return repeat(wait, async () => {
    if (endsMs <= Date.now()) return `the ${role} token expired at ${new Date(endsMs).toISOString()}.`;
    try {
      await cluster.register(token, isPending);
      return undefined;
    } catch (error) {
      if (!isReason(error, 'Gone')) throw error;
      return `the ${role} token ${id} was revoked or its expiry was edited, and is not registered again. Give the hosts a token from "trimast token create --${role}".`;
    }
  });
}

function report(progress: Admission['progress'], { id, role, endsMs }: PresharedToken, problem?: string): void {
  if (problem === undefined) progress.done(`the ${role} token ${id} is valid until ${new Date(endsMs).toISOString()}`);
  else progress.line(`  Warning: ${problem}`);
}

async function repeat<T>(wait: Admission['wait'], attempt: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      await wait.pause(describeError(error));
    }
  }
}
