/** Starts and finalizes a trial upgrade by writing its record. Each step can be repeated after an interruption. */
import { setTimeout as sleep } from 'node:timers/promises';
import { resources } from '../../api/types.ts';
import { encodeTrial, type TrialRecord, trialObject } from '../../api/upgrade-trial.ts';
import type { ApiClient } from '../../client/types.ts';
import { levels } from '../../server/cluster-version/levels.ts';
import { readTrial } from '../../server/cluster-version/read-trial.ts';
import { CliError } from '../cli-error.ts';
import type { Survey } from './survey.ts';

const pollMs = 200;

/**
 * Stores the record of a new trial, or returns that of the trial under way.
 * @throws CliError if a master's version is unknown, or a trial is being finalized
 */
export async function startTrial(client: ApiClient, { masters, silent }: Survey): Promise<TrialRecord> {
  const present = await readTrial(client);
  if (present?.isFinalizing)
    throw new CliError('the previous trial is still being finalized: run "trimast upgrade --finalize" first');
  if (present) return present;
  if (silent.length > 0)
    throw new CliError(`the trial was not started: ${silent.join(', ')} does not answer. Start every master first`);
  const [oldest] = masters.toSorted(
    (a, b) => a.knownLevel - b.knownLevel || a.version.localeCompare(b.version, 'en', { numeric: true }),
  );
  const { version: fromVersion, knownLevel: fromLevel } = oldest!;
  const record = { fromVersion, fromLevel, startedAt: new Date().toISOString(), isFinalizing: false };
  await client.create(resources.configMaps, encodeTrial(record));
  return record;
}

/**
 * Asks the leader to finalize the trial, and waits until it has. Returns false if no upgrade is on trial.
 * @throws CliError if not all masters run the new version, or the leader does not finish in time
 */
export async function finalizeTrial(client: ApiClient, survey: Survey, timeoutMs: number): Promise<boolean> {
  const record = await readTrial(client);
  if (!record) return false;
  if (!record.isFinalizing) {
    const problem = finalizeProblem(survey);
    if (problem) throw new CliError(`the upgrade was not finalized, and is still on trial: ${problem}`);
    const { data } = encodeTrial({ ...record, isFinalizing: true });
    await client.patch(resources.configMaps, trialObject, 'merge', { data });
  }
  const deadlineMs = performance.now() + timeoutMs;
  // A read fails during a change of leader. The next leader completes the finalization.
  while (await readTrial(client).catch(() => record)) {
    if (performance.now() > deadlineMs)
      throw new CliError(
        'the finalization has begun but not finished: it needs every master to run the new version. Check "trimast status", then run "trimast upgrade --finalize" again',
      );
    await sleep(pollMs);
  }
  return true;
}

function finalizeProblem({ masters, silent }: Survey): string | undefined {
  if (silent.length > 0) return `${silent.join(', ')} does not answer. Start or remove it first`;
  const builds = new Set(masters.map(({ version, knownLevel }) => `${version} ${knownLevel}`));
  if (builds.size === 1 && masters[0]!.knownLevel >= levels.version03) return undefined;
  const versions = masters.map(({ name, version }) => `${name} runs ${version}`).join(', ');
  return `${versions}. Upgrade every master first with "trimast upgrade"`;
}
