import { expect, test } from 'vitest';
import { Silence } from './silence.ts';

test('Silence counts from the first check without a response', () => {
  const silence = new Silence();
  expect([silence.unanswered(1_000), silence.unanswered(1_500), silence.unanswered(6_000)]).toEqual([0, 500, 5_000]);
});

test('any response resets Silence, and the next check without a response restarts it', () => {
  const silence = new Silence();
  silence.unanswered(1_000);
  silence.heard();
  expect([silence.unanswered(7_000), silence.unanswered(7_200)]).toEqual([0, 200]);
});
