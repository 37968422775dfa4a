import { expect, test, vi } from 'vitest';
import { ApiError } from '../../api/status.ts';
import { removedPods } from './removed-logs.ts';

test.each([
  ['NotFound', []],
  ['Forbidden', [['the logs of deleted pods were not searched: refused']]],
] as const)(
  'removedPods returns no pods after the error %s, and warns unless it is NotFound',
  async (reason, calls) => {
    const session = { client: { raw: () => Promise.reject(new ApiError(reason, 'refused')) }, warn: vi.fn() };
    expect(await removedPods(session as never, {})).toEqual([]);
    expect(session.warn.mock.calls).toEqual(calls);
  },
);
