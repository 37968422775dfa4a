import { expect, it } from 'vitest';
import { createEach } from './create-each.ts';

it('creates in growing batches, and starts no batch after a failure', async () => {
  let tried = 0;
  const create = async () => {
    if (++tried > 20) throw new Error('full');
    return tried;
  };
  const results = await createEach(create, 1_000);
  expect(tried).toBe(1 + 8 + 64);
  expect(results).toHaveLength(1_000);
  expect(results.filter(({ status }) => status === 'fulfilled')).toHaveLength(20);
  expect(await createEach(create, 0)).toEqual([]);
});
