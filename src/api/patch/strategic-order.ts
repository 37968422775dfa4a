/** Orders the elements of a merged list by `$setElementOrder` or by their order in the patch. */
import { isRecord } from './merge-patch.ts';

/**
 * Elements named in `order` follow that order. The others keep their relative order, and each stays before the first
 * named element that it preceded in `before`, the original list.
 */
export function orderElements(
  list: readonly unknown[],
  order: readonly unknown[],
  before: readonly unknown[],
  key: string | undefined,
): unknown[] {
  const identity = identityBy(key);
  const wanted = ranks(order.map(identity));
  const was = ranks(before.map(identity));
  const named = list.filter((element) => wanted.has(identity(element)));
  const others = list.filter((element) => !wanted.has(identity(element)));
  named.sort((a, b) => wanted.get(identity(a))! - wanted.get(identity(b))!);
  const rank = (element: unknown) => was.get(identity(element)) ?? Number.POSITIVE_INFINITY;
  others.sort((a, b) => (rank(a) === rank(b) ? 0 : rank(a) - rank(b)));

  const result: unknown[] = [];
  let next = 0;
  for (const element of named) {
    const limit = was.get(identity(element));
    while (limit !== undefined && next < others.length && rank(others[next]) < limit) result.push(others[next++]);
    result.push(element);
  }
  return [...result, ...others.slice(next)];
}

/** Whether the elements of the patch's list appear in `order` in the same sequence. */
export function agreesWithOrder(list: readonly unknown[], order: readonly unknown[], key: string | undefined): boolean {
  const identity = identityBy(key);
  let at = 0;
  for (const element of list) {
    while (at < order.length && identity(order[at]) !== identity(element)) at++;
    if (at++ >= order.length) return false;
  }
  return true;
}

function identityBy(key: string | undefined): (element: unknown) => unknown {
  return (element) => (key !== undefined && isRecord(element) ? element[key] : element);
}

/**
 * Maps each identity to its first index. Duplicates occur, for example, when a TCP port and a UDP port have the same
 * number.
 */
function ranks(identities: readonly unknown[]): Map<unknown, number> {
  const result = new Map<unknown, number>();
  for (const [index, identity] of identities.entries()) if (!result.has(identity)) result.set(identity, index);
  return result;
}
