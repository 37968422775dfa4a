/**
 * Computes the quota usage that a write adds, or refuses the write. Pure: the caller must ensure that the given quotas
 * are current when the write commits.
 */
import type { ResourceQuota } from '../generated/types/core-v1.ts';
import { compareQuantities } from '../meta/quantity.ts';
import type { KubernetesObject } from '../types.ts';
import { type Amounts, add, describeAmounts, formatAmounts, growth, mask, parseAmounts, zero } from './amounts.ts';
import type { Evaluator, QuotaContext, QuotaWrite } from './evaluator.ts';
import { scopesOf } from './scopes.ts';

export class QuotaRefusal extends Error {}

export interface ChargedQuota {
  readonly quota: ResourceQuota;
  /** The quota's new `status.used`. */
  readonly used: Readonly<Record<string, string>>;
}

/** Whether the quota counts this object, by resource and scope. */
export function quotaMatches(quota: ResourceQuota, evaluator: Evaluator, object: KubernetesObject): boolean {
  const names = Object.keys(quota.status?.hard ?? quota.spec?.hard ?? {});
  return names.some(evaluator.counts) && scopesOf(quota).every((selector) => evaluator.inScope(selector, object));
}

/**
 * Returns the quotas whose usage the write increases, each with its new usage.
 *
 * @throws QuotaRefusal if the write would exceed a quota (a status write may), if its usage is negative, or if a
 * matching quota cannot measure it
 */
export function planCharge(
  quotas: readonly ResourceQuota[],
  evaluator: Evaluator,
  write: QuotaWrite,
  nowMs: number,
  context?: QuotaContext,
): ChargedQuota[] {
  const { object, old, subresource } = write;
  const matching = quotas.filter((quota) => quota.status?.hard && quotaMatches(quota, evaluator, object));
  for (const quota of matching) checkMeasurable(quota, evaluator, object);
  if (matching.length === 0) return [];
  const usage = evaluator.usage(object, nowMs, context);
  const negative = Object.keys(usage).filter((name) => usage[name]!.nanos < 0n);
  if (negative.length > 0) {
    throw new QuotaRefusal(`quota usage is negative for resource(s): ${negative.sort().join(',')}`);
  }
  const delta = old ? growth(usage, evaluator.usage(old, nowMs, context)) : usage;
  return matching.flatMap((quota) => {
    // An object that enters a quota's scope is charged its full usage.
    const added = withoutZeros(old && quotaMatches(quota, evaluator, old) ? delta : usage);
    const charged = chargeOne(quota, added, subresource === 'status');
    return charged ? [{ quota, used: charged }] : [];
  });
}

function withoutZeros(amounts: Amounts): Amounts {
  return Object.fromEntries(Object.entries(amounts).filter(([, amount]) => amount.nanos !== 0n));
}

function checkMeasurable(quota: ResourceQuota, evaluator: Evaluator, object: KubernetesObject): void {
  const { hard = {}, used = {} } = quota.status ?? {};
  const name = quota.metadata?.name ?? '';
  const counted = Object.keys(hard).filter(evaluator.counts);
  const problem = evaluator.problem?.(object, counted);
  if (problem !== undefined) throw new QuotaRefusal(`failed quota: ${name}: ${problem}`);
  if (counted.every((resource) => Object.hasOwn(used, resource))) return;
  throw new QuotaRefusal(`status unknown for quota: ${name}, resources: ${counted.sort().join(',')}`);
}

/**
 * Returns the new usage, or undefined if the write adds nothing that the quota limits. Throws if a limit would be
 * exceeded, unless `mayExceed` is set.
 */
function chargeOne(
  quota: ResourceQuota,
  added: Amounts,
  mayExceed: boolean,
): Readonly<Record<string, string>> | undefined {
  const hard = parseAmounts(quota.status?.hard);
  const used = parseAmounts(quota.status?.used);
  const requested = mask(added, Object.keys(hard));
  if (Object.keys(requested).length === 0) return undefined;
  const after = add(used, requested);
  const exceeded = Object.keys(requested).filter((name) => compareQuantities(after[name] ?? zero, hard[name]!) > 0);
  if (exceeded.length > 0 && !mayExceed) {
    const part = (amounts: Amounts) => describeAmounts(mask(amounts, exceeded));
    throw new QuotaRefusal(
      `exceeded quota: ${quota.metadata?.name ?? ''}, requested: ${part(requested)}, used: ${part(used)}, limited: ${part(hard)}`,
    );
  }
  return formatAmounts(after);
}
