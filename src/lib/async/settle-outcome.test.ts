import { expect, test } from 'vitest';
import { settleOutcome } from './settle-outcome.ts';

const lost = () => Promise.reject(new Error('this member has stopped'));
const wait = { tries: 3, pauseMs: 0 };

test('succeeds despite a lost reply if the change becomes visible in time', async () => {
  const showingAt = (look: number) => async () => --look === 0;
  await expect(settleOutcome(lost, showingAt(3), wait)).resolves.toBeUndefined();
  await expect(settleOutcome(lost, showingAt(4), wait)).rejects.toThrow('has stopped');
});
