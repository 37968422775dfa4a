/** Runs the generated-rules scenario of `src/network/kernel.test.ts` with more objects. */
import { join } from 'node:path';
import { test } from 'vitest';
import { must } from '../support/machines/run.ts';

const script = join(import.meta.dirname, '../../src/network/testing/kernel-scenarios.ts');

test.each([2, 3, 4, 5, 6])(
  'the kernel loads the rules of 2,000 Services and NetworkPolicies generated from seed %i',
  { timeout: 600_000 },
  async (seed) => {
    await must('unshare', ['--net', process.execPath, script, 'generated', String(seed), '10', '100']);
  },
);
