import { defineConfig } from 'vitest/config';

/** Unit tests lie beside the code; end-to-end tests (real processes, root) have a project of their own. */
export default defineConfig({
  test: {
    projects: [
      {
        test: {
          name: 'unit',
          include: ['{src,web,tools,sim,fuzz}/**/*.test.ts'],
          // Far more than anything takes: what hangs is found, and a disk that stalls for seconds fails nobody.
          testTimeout: 120_000,
          hookTimeout: 120_000,
          expect: { poll: { timeout: 60_000, interval: 10 } },
          // Not threads: a program that one test starts would for a moment hold the ports and files that another has closed.
          pool: 'forks',
          maxWorkers: 2,
        },
      },
      {
        test: {
          name: 'e2e',
          include: ['e2e/**/*.e2e.ts'],
          exclude: process.env.TRIMAST_FULL === '1' ? [] : ['**/*.full.e2e.ts'],
          setupFiles: ['e2e/support/setup.ts'],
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
