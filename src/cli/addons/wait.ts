/** Waits until an add-on is ready or removed. The cluster continues the work if the command exits first. */
import { type Addon, addonResource } from '../../addons/types.ts';
import type { HttpClient } from '../../client/http-client.ts';
import { CliError } from '../cli-error.ts';
import { changePrinter, printLine, watchUntil } from '../volume-backups/follow.ts';

const noController = 'no master has started to process it; all masters must run a version that supports add-ons';
const noUpdate = 'no master has started the update; it starts once an upgraded master leads';

/**
 * Waits until the add-on is ready or removed, as `goal` says. A status of a revision below `minRevision` is ignored.
 * @throws CliError if the add-on fails or the timeout expires
 */
export async function waitForAddon(
  client: HttpClient,
  { metadata }: Addon,
  goal: 'ready' | 'removed',
  timeoutMs: number,
  minRevision = 0,
): Promise<void> {
  const { name = '', uid, generation = 0 } = metadata!;
  const print = changePrinter();
  let last: Addon['status'];
  const isDone = (addons: readonly Addon[]) => {
    const addon = addons.find((one) => one.metadata?.uid === uid);
    if (!addon && goal === 'ready')
      throw new CliError(`the add-on ${name} was disabled while this command waited for it`);
    if (!addon) return true;
    const { observedGeneration = 0, revision = 0, phase, message } = addon.status ?? {};
    if (observedGeneration < generation || (goal === 'removed' && phase !== 'Removing')) return false;
    if (revision < minRevision) return false;
    last = addon.status;
    if (phase === 'Failed')
      throw new CliError(`${name}: ${message}\nThe add-on stays enabled; "trimast addon list" shows its state.`);
    if (message) print(name, message);
    return phase === 'Ready';
  };
  const deadline = AbortSignal.timeout(timeoutMs);
  await watchUntil<Addon>(client, addonResource, isDone, deadline);
  const silence = minRevision > 0 ? noUpdate : noController;
  if (deadline.aborted)
    throw new CliError(
      `${name} is not ${goal} after ${timeoutMs / 1000} s: ${last ? (last.message ?? last.phase) : silence}`,
    );
  for (const note of last?.notes ?? []) printLine(`${name}: ${note}`);
}
