import * as grpc from '@grpc/grpc-js';
import { expect, test } from 'vitest';
import { CopyError, CopyVerdicts } from './copy-verdicts.ts';

const answer = (code: grpc.status) => ({ code, details: 'there are two of member 2' });

test('a master concludes that it is a copy after the leader says so three times in a row, with pauses in between', () => {
  const verdicts = new CopyVerdicts();
  const copy = answer(grpc.status.ALREADY_EXISTS);
  verdicts.judge(copy, 0);
  verdicts.judge(copy, 10);
  verdicts.judge(copy, 4_000);
  // A different response from the leader resets the count.
  verdicts.judge(answer(grpc.status.FAILED_PRECONDITION), 5_000);
  for (const nowMs of [8_000, 12_000]) verdicts.judge(copy, nowMs);
  verdicts.judge(answer(grpc.status.UNAVAILABLE), 13_000);
  expect(() => verdicts.judge(copy, 16_000)).toThrow(CopyError);
});
