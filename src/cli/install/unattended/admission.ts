/**
 * The last phase of `init --config`, which lets the other hosts join. `admission.json` exists until it has finished, so
 * a repeated command continues here and does not touch the host again.
 *
 * - Each token is registered at most once, so a repeated command cannot undo a revocation.
 * - The master token is revoked once all listed masters vote, because a metadata service keeps it readable.
 * - The worker token is registered only then, because it could get a certificate for a missing master's addresses.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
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
  register(token: PresharedToken): Promise<void>;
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

const recordFile = (paths: MachinePaths) => join(paths.configDir, 'admission.json');

export function beginAdmission(paths: MachinePaths): void {
  writeKept(recordFile(paths), { version: 1, registered: [] });
}

export function isAdmitting(paths: MachinePaths): boolean {
  return existsSync(recordFile(paths));
}

/** @throws CliError after the time limit */
export async function admitHosts(admission: Admission): Promise<void> {
  const { paths, cluster, masters, masterToken, workerToken, wait, progress } = admission;
  await registerOnce(admission, masterToken);
  await repeat(wait, async () => {
    const voters = await cluster.voters();
    const missing = masters.filter((one) => !voters.some((voter) => isSameAddress(one, voter)));
    if (missing.length > 0) throw new Error(`not voting yet: ${missing.join(', ')}`);
    const valid = await cluster.tokens();
    // Includes a master token that an earlier version of the file had.
    for (const { id, role } of readRegistered(paths))
      if (role === 'master' && valid.includes(id)) await cluster.revoke(id);
  });
  progress.done(`all masters vote, and the master token ${masterToken.id} is revoked`);
  if (workerToken) await registerOnce(admission, workerToken);
  removeDurablySync(recordFile(paths));
}

async function registerOnce({ paths, cluster, wait, progress }: Admission, token: PresharedToken): Promise<void> {
  const { id, role, endsMs } = token;
  const until = new Date(endsMs).toISOString();
  if (endsMs <= Date.now()) return progress.line(`  Warning: the ${role} token expired at ${until}.`);
  const registered = readRegistered(paths);
  if (!registered.some((one) => one.id === id)) {
    // The record comes first: after a crash in between, a token that is missing is safer than one that returns.
    writeKept(recordFile(paths), { version: 1, registered: [...registered, { id, role }] });
    await repeat(wait, () => cluster.register(token));
  } else if (!(await repeat(wait, () => cluster.tokens())).includes(id))
    return progress.line(
      `  Warning: the ${role} token ${id} was revoked or lost, and is not registered again. Give the hosts a token from "trimast token create --${role}".`,
    );
  progress.done(`the ${role} token ${id} is valid until ${until}`);
}

function readRegistered(paths: MachinePaths): readonly Pick<PresharedToken, 'id' | 'role'>[] {
  return readConfigObject(recordFile(paths)).registered as Pick<PresharedToken, 'id' | 'role'>[];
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
