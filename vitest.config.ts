import { defineConfig } from 'vitest/config';
import { e2ePattern, longSuffix, unitPattern } from './tools/test/files.ts';
import { PathSequencer } from './tools/test/sequencer.ts';

/** Unit tests lie beside the code; end-to-end tests (real processes, root) have a project of their own. */
export default defineConfig({
  test: {
    sequence: { sequencer: PathSequencer },
    projects: [
      {
        test: {
          name: 'unit',
          include: [unitPattern],
          setupFiles: ['tools/test/fixed-seed.ts'],
          // Far more than anything takes: what hangs is found, and a disk that stalls for seconds fails nobody.
          testTimeout: 120_000,
          hookTimeout: 120_000,
          expect: { poll: { timeout: 60_000, interval: 10 } },
          // Not threads: a program that one test starts would for a moment hold the ports and files that another has
          // closed.
          pool: 'forks',
          maxWorkers: 2,
        },
      },
      {
        test: {
          name: 'e2e',
          include: [e2ePattern],
          exclude: process.env.TRIMAST_FULL === '1' ? [] : [`**/*${longSuffix}`],
          globalSetup: ['e2e/support/global-setup.ts'],
          setupFiles: ['e2e/support/setup.ts', 'tools/test/fixed-seed.ts'],
          testTimeout: 300_000,
          hookTimeout: 300_000,
          expect: { poll: { timeout: 60_000 } },
          pool: 'forks',
          maxWorkers: 1,
          fileParallelism: false,
        },
      },
    ],
  },
});
