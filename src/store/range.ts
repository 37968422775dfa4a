/** Evaluates a range request with all of etcd's options, in etcd's order: revision bounds, then sort, then limit. */
import type { KeyHistory } from './key-history.ts';
import type { KeyIndex } from './key-index.ts';
import type { KeyRange, KeyValue, RangeAnswer, RangeOptions, RangeRequest, SortOrder } from './types.ts';
import { noBytes } from './value-memory.ts';
import type { Version } from './version.ts';

/** An undefined `revision` reads the current state. */
export function answerRange(
  index: KeyIndex<KeyHistory>,
  range: KeyRange,
  revision: number | undefined,
  options: RangeOptions & Pick<RangeRequest, 'uncounted'>,
): RangeAnswer {
  const { sort, countOnly, uncounted = false } = options;
  const limit = options.limit || Number.POSITIVE_INFINITY;
  const bounded = hasBounds(options);
  // With a sort order or revision bounds, all items are collected before the limit applies. Otherwise only one item
  // beyond the limit is collected, to detect that there are more. A count-only request collects none.
  const collected = countOnly ? 0 : bounded || (sort && sort.order !== 'none') ? Number.POSITIVE_INFINITY : limit + 1;
  let items: Version[] = [];
  let count = 0;
  index.scan(range.key, range.end, (history) => {
    const version = revision === undefined ? history.current : history.at(revision);
    if (version !== undefined && ++count <= collected) items.push(version);
    return !uncounted || count < collected;
  });
  if (bounded) items = items.filter((item) => within(item, options));
  if (sort) sortItems(items, sort);
  const more = items.length > limit;
  if (more) items.length = limit;
  return { items: options.keysOnly ? items.map(withoutValue) : items, more: more && !countOnly, count };
}

function hasBounds(options: RangeOptions): boolean {
  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = options;
  return Boolean(minModRevision || maxModRevision || minCreateRevision || maxCreateRevision);
}

function within(item: Version, bounds: RangeOptions): boolean {
  return (
    (!bounds.minModRevision || item.modRevision >= bounds.minModRevision) &&
    (!bounds.maxModRevision || item.modRevision <= bounds.maxModRevision) &&
    (!bounds.minCreateRevision || item.createRevision >= bounds.minCreateRevision) &&
    (!bounds.maxCreateRevision || item.createRevision <= bounds.maxCreateRevision)
  );
}

function sortItems(items: Version[], { target, order }: SortOrder): void {
  if (target === 'key') {
    if (order === 'descend') items.reverse();
    return;
  }
  // The sort is stable, so equal items stay in ascending key order in both directions.
  const compare = target === 'value' ? compareValues(items) : comparators[target];
  items.sort(order === 'descend' ? (a, b) => compare(b, a) : compare);
}

const comparators = {
  version: (a: Version, b: Version) => a.version - b.version,
  createRevision: (a: Version, b: Version) => a.createRevision - b.createRevision,
  modRevision: (a: Version, b: Version) => a.modRevision - b.modRevision,
} as const satisfies Record<Exclude<SortOrder['target'], 'key' | 'value'>, (a: Version, b: Version) => number>;

/** Reads each value only once, because it may be on disk. */
function compareValues(items: readonly Version[]): (a: Version, b: Version) => number {
  const values = new Map(items.map((item) => [item, item.value]));
  return (a, b) => Buffer.compare(values.get(a)!, values.get(b)!);
}

function withoutValue({ key, createRevision, modRevision, version, leaseId }: Version): KeyValue {
  return { key, value: noBytes, createRevision, modRevision, version, leaseId };
}
