/** Orders test files by path, with those that use the shared cluster last, so that every run has the same order. */
import { readFileSync } from 'node:fs';
import { BaseSequencer, type TestSpecification } from 'vitest/node';

export class PathSequencer extends BaseSequencer {
  /** Files that use the shared cluster come last, because that cluster keeps running until the run ends. */
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const sorted = files.toSorted((a, b) => a.moduleId.localeCompare(b.moduleId, 'en'));
    const sharing = sorted.filter(({ moduleId }) => readFileSync(moduleId, 'utf8').includes('/shared-cluster.ts'));
    return [...sorted.filter((file) => !sharing.includes(file)), ...sharing];
  }
}
