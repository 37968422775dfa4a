/** How much larger each batch is than the one before. */
const growth = 8;

/**
 * Implements `createCopies` with one create per copy, in batches of 1, 8, 64 and so on, so that an exhausted quota does
 * not receive a flood of requests. After a batch in which a create fails, the remaining copies are not sent and fail
 * with that create's reason.
 */
export async function createEach<T>(create: () => Promise<T>, count: number): Promise<PromiseSettledResult<T>[]> {
  const results: PromiseSettledResult<T>[] = [];
  for (let batch = 1; results.length < count; batch *= growth) {
    const size = Math.min(batch, count - results.length);
    results.push(...(await Promise.allSettled(Array.from({ length: size }, create))));
    const failed = results.find(({ status }) => status === 'rejected');
    if (failed) while (results.length < count) results.push(failed);
  }
  return results;
}
