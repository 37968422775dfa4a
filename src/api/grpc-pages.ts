/** Splits gRPC list responses so that each message stays within the default size limit of clients. */

/** gRPC clients reject messages over 4 MiB by default. This limit leaves 1 MiB for the list's metadata. */
export const maxPageBytes = 3 * 1024 * 1024;

/**
 * Splits items into consecutive groups of at most {@link maxPageBytes}. A larger item gets its own group. An empty
 * input gives one empty group.
 */
export function splitByBytes<T>(items: readonly T[], bytesOf: (item: T) => number): T[][] {
  const groups: T[][] = [[]];
  let total = 0;
  for (const item of items) {
    const bytes = bytesOf(item);
    if (total > 0 && total + bytes > maxPageBytes) {
      groups.push([]);
      total = 0;
    }
    groups.at(-1)!.push(item);
    total += bytes;
  }
  return groups;
}
