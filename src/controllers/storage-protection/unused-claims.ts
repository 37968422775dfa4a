/**
 * Maintains the `Unused` condition of bound claims. While it is True, its transition time shows when the controller
 * first saw that no pod uses the claim.
 */
import type { PersistentVolumeClaim, Pod } from '../../api/generated/types/core-v1.ts';
import { isReason } from '../../api/status.ts';
import { resources } from '../../api/types.ts';
import { keyOf } from '../../client/object-cache.ts';
import type { ControllerContext } from '../runtime/context.ts';
import { ControlLoop, type Runnable } from '../runtime/control-loop.ts';
import { isFinished } from '../shared/pods.ts';
import { claimsOf, planUnused, tracksUse, unusedCondition } from './plan.ts';

const workers = 4;
/**
 * The interval between the writes for claims that lack the condition at startup. After an upgrade, that can be every
 * claim.
 */
const backfillIntervalMs = 50;
/**
 * The retry delay after a forbidden status write. The controller's role in older Kubernetes versions does not allow
 * that write.
 */
const forbiddenRetryMs = 30 * 60_000;

export function unusedClaimsController(context: ControllerContext): Runnable {
  const { clock } = context;
  const kind = { resource: resources.persistentVolumeClaims, kind: 'PersistentVolumeClaim' };
  const loop = new ControlLoop<PersistentVolumeClaim>(context, kind);
  const pods = loop.watches<Pod>(resources.pods, ({ object, old }) =>
    old && isFinished(old) === isFinished(object) ? [] : claimsOf(object),
  );
  pods.addIndexer('claim', claimsOf);
  /**
   * The earliest time of the next write, by claim key, for claims that await the backfill or whose last write was
   * forbidden.
   */
  const notBeforeMs = new Map<string, number>();

  const whenSynced = () => {
    const lacking = loop.objects.list().filter((claim) => tracksUse(claim) && !unusedCondition(claim));
    const startMs = clock.monotonicMs();
    for (const [index, claim] of lacking.entries()) notBeforeMs.set(keyOf(claim), startMs + index * backfillIntervalMs);
  };
  const bury = async (key: string) => void notBeforeMs.delete(key);

  return loop.runs(
    workers,
    async (claim) => {
      const key = keyOf(claim);
      const waitMs = (notBeforeMs.get(key) ?? Number.NEGATIVE_INFINITY) - clock.monotonicMs();
      if (waitMs > 0) return { requeueAfterMs: waitMs };
      notBeforeMs.delete(key);
      const conditions = planUnused(claim, pods.byIndex('claim', key), loop.nowMs);
      try {
        if (conditions) await loop.writeStatus(claim, { ...claim.status, conditions });
        return undefined;
      } catch (error) {
        if (!isReason(error, 'Forbidden')) throw error;
        notBeforeMs.set(key, clock.monotonicMs() + forbiddenRetryMs);
        return { requeueAfterMs: forbiddenRetryMs };
      }
    },
    { whenSynced, bury },
  );
}
