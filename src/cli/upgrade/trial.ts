/** Starts and finalizes a trial upgrade by writing its record. Each step can be repeated after an interruption. */
import { ApiError } from '../../api/status.ts';
import { resources } from '../../api/types.ts';
import { encodeTrial, type TrialRecord, trialObject } from '../../api/upgrade-trial.ts';
import type { ApiClient } from '../../client/types.ts';
import { sleep } from '../../lib/async/sleep.ts';
import { levels } from '../../server/cluster-version/levels.ts';
import { readTrial } from '../../server/cluster-version/read-trial.ts';
import { CliError } from '../cli-error.ts';
import { addonProblems } from './addon-problems.ts';
import { note } from './note.ts';
import { oldestMaster, type Survey } from './survey.ts';

const pollMs = 200;

/**
 * Stores the record of a new trial, or returns that of the trial under way.
 * @throws CliError if a master's version is unknown, a trial is being finalized, or an add-on is too new for a rollback
 */
export async function startTrial(client: ApiClient, survey: Survey, warn = note): Promise<TrialRecord> {
  const record = await storeRecord(client, survey, warn);
  // The record comes first, because it keeps a new leader from raising the add-ons' revisions again.
  const problems = record.fromLevel < levels.version03 ? await addonProblems(client, true) : [];
  if (problems.length > 0)
    throw new CliError(
      `nothing was restarted. The trial is stored, but a newer master has already led the cluster. Run "trimast upgrade --trial" again when this is fixed: ${problems.join('; ')}`,
    );
  return record;
}

async function storeRecord(client: ApiClient, survey: Survey, warn: (text: string) => void): Promise<TrialRecord> {
  const { masters, silent } = survey;
  const present = await readTrial(client);
  if (present?.isFinalizing)
    throw new CliError('the previous trial is still being finalized: run "trimast upgrade --finalize" first');
  if (present) return present;
  if (silent.length > 0)
    throw new CliError(`the trial was not started: ${silent.join(', ')} does not answer. Start every master first`);
  const { version: fromVersion, knownLevel: fromLevel } = oldestMaster(survey)!;
  const newer = masters.filter(({ version }) => version !== fromVersion);
  if (newer.length > 0)
    warn(
      `warning: ${newer.map(({ name, version }) => `${name} already runs ${version}`).join(', ')}. The trial cannot hold back what was used before it began, so run "trimast upgrade --check-rollback" before you rely on it`,
    );
  const record = { fromVersion, fromLevel, startedAt: new Date().toISOString(), isFinalizing: false };
  await client.create(resources.configMaps, encodeTrial(record));
  return record;
}

/**
 * Asks the leader to finalize the trial, and waits until it has. Returns false if no upgrade is on trial.
 * `markFinal` runs before the point of no return, and returns a function that undoes it if the request is refused.
 * @throws CliError if not all masters run the new version, or the leader does not finish in time
 */
export async function finalizeTrial(
  client: ApiClient,
  survey: Survey,
  timeoutMs: number,
  markFinal?: () => Promise<() => Promise<void>>,
): Promise<boolean> {
  const record = await readTrial(client);
  if (!record) return false;
  const problem = record.isFinalizing ? undefined : finalizeProblem(survey);
  if (problem) throw new CliError(`the upgrade was not finalized, and is still on trial: ${problem}`);
  const unmark = await markFinal?.();
  if (!record.isFinalizing) {
    const { data } = encodeTrial({ ...record, isFinalizing: true });
    await client.patch(resources.configMaps, trialObject, 'merge', { data }).catch(async (error: unknown) => {
      // After any other failure, the write may still commit.
      if (error instanceof ApiError && error.code < 500) await unmark?.();
      throw error;
    });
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
