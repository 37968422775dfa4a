/** Owns the directories that several test files share, and cleans them up when the run ends. */
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestProject } from 'vitest/node';
import { Cluster } from './cluster.ts';
import { noteFailure } from './failures.ts';

declare module 'vitest' {
  interface ProvidedContext {
    sharedClusterDirectory: string;
    packageDirectory: string;
  }
}

export function setup(project: TestProject): () => Promise<void> {
  const cluster = new Cluster();
  const packages = mkdtempSync(join(tmpdir(), 'trimast-packages-'));
  project.provide('sharedClusterDirectory', cluster.dir);
  project.provide('packageDirectory', packages);
  return async () => {
    rmSync(packages, { recursive: true, force: true });
    if (project.vitest.state.getTestModules().some((module) => !module.ok())) noteFailure();
    if (existsSync(join(cluster.dir, 'cluster.json'))) await cluster.destroy();
    else rmSync(cluster.dir, { recursive: true, force: true });
  };
}
