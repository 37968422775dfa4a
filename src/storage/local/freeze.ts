/**
 * Freezes a volume's file system for a limited time. The freeze has one owner, a guard process: only the guard whose
 * `fsfreeze` succeeded thaws. It does so when it is released, when the agent dies, or at the limit. If the guard is
 * killed, the agent thaws; if both are killed, the next agent does (`recover.ts`).
 */
import { run } from './commands.ts';
import { startGuard } from './guard-process.ts';
import { deviceId, type MountedVolume } from './loop-devices.ts';

export const freezeGuardName = 'trimast-freeze';
/** The part of the limit that is left for starting the guard and for the thaw. */
const thawAllowanceMs = 500;

/**
 * The guard script. Its working directory keeps the volume mounted, so it cannot freeze the parent file system by
 * accident after an unmount.
 */
const guarding = `
timeout --foreground -s KILL "$4" cat <&3 >/dev/null 2>&1 3>&- &
cd "$2" && [ "$(stat -c %d .)" = "$3" ] || { echo "the volume is not mounted at $2"; echo refused; exit; }
fsfreeze --freeze . || { echo refused; exit; }
echo frozen
wait $! && verdict=released || verdict=late
fsfreeze --unfreeze . || verdict=stolen
echo $verdict`;

/** A copy needs a longer pause of the volume's writes than is allowed. */
export class PauseError extends Error {}

/**
 * Resolves only if the volume was frozen from before `work` began until after it ended.
 *
 * @throws PauseError if `work` did not end within the limit; its signal is then aborted
 */
export async function whileFrozen(
  { image, mountPoint, device }: MountedVolume,
  limitMs: number,
  work: (signal: AbortSignal) => Promise<void>,
): Promise<void> {
  const holdMs = Math.max(limitMs / 2, limitMs - thawAllowanceMs);
  const args = [image, mountPoint, String(deviceId(device)), String(holdMs / 1000)];
  const guard = startGuard(freezeGuardName, guarding, args);
  const stop = new AbortController();
  const deadline = AbortSignal.timeout(Math.ceil(holdMs));
  void guard.ended.then(() => stop.abort());
  const isFrozen = await Promise.race([guard.printed('frozen'), guard.printed('refused').then(() => false)]);
  const working = isFrozen ? work(AbortSignal.any([stop.signal, deadline])) : Promise.resolve();
  await Promise.race([working.catch(() => undefined), guard.ended]);
  const lines = await guard.release();
  const verdict = lines.findLast((line) => ['refused', 'released', 'late', 'stolen'].includes(line));
  // Thaws the volume if the guard was killed. The thaw fails harmlessly if the guard had not frozen the volume yet.
  if (verdict === undefined) await run('fsfreeze', ['--unfreeze', mountPoint]).catch(() => undefined);
  const failure = await working.then(
    () => undefined,
    (error: Error) => error,
  );
  if (verdict === 'late' || (verdict === 'released' && failure && deadline.aborted))
    throw new PauseError(`the copy did not finish within the ${limitMs / 1000} s for which writes may be paused`);
  if (verdict === 'refused') throw new Error(`cannot freeze the volume: ${lines.slice(0, -1).join(' ')}`);
  if (verdict === 'stolen')
    throw new Error('the copy is invalid: another process thawed the volume while it was being copied');
  if (verdict === undefined) throw new Error('the copy is invalid: the process that held the freeze was killed');
  if (failure) throw failure;
}
