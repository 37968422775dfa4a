import { defineConfig } from 'vitest/config';
import { e2ePattern, longSuffix, unitPattern } from './tools/test/files.ts';
import { PathSequencer } from './tools/test/sequencer.ts';

/**
 * Unit tests are stored next to the code. End-to-end tests, which need real processes and root, are a separate vitest
 * project.
 */
export default defineConfig({
  test: {
    sequence: { sequencer: PathSequencer },
    projects: [
      {
        test: {
          name: 'unit',
          include: [unitPattern],
          setupFiles: ['tools/test/fixed-seed.ts'],
          // The timeouts are generous. They still catch a hang, but a disk that stalls for seconds should not fail a
          // test.
          testTimeout: 120_000,
          hookTimeout: 120_000,
          expect: { poll: { timeout: 60_000, interval: 10 } },
          // Uses processes instead of threads. With threads, a program that one test spawns would briefly inherit
          // sockets and files that another test has just closed.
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
