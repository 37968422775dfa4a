import { expect, test } from 'vitest';
import { runtimeContainer } from '../testing/pods.ts';
import { withoutCutOffStarts } from './cut-off-start.ts';

const failed = (message: string) =>
  runtimeContainer('app', { state: 'exited', reason: 'StartError', exitCode: 128, finishedAtMs: 5, message });
const stateOf = (message: string, seenFailing: string[] = []) =>
  withoutCutOffStarts([failed(message)], new Set(seenFailing)).map(({ state }) => state);

test("a start that was interrupted by the agent's exit does not count as a run", () => {
  expect(
    stateOf('failed to create containerd task: failed to start shim: start failed: : signal: killed: unknown'),
  ).toEqual(['created']);
  expect(stateOf('failed to start containerd task "app": context canceled: unknown')).toEqual(['created']);
});

test('a start that failed on its own, or that this agent saw fail, counts as a run', () => {
  expect(stateOf('exec: "nonsense": executable file not found in $PATH: unknown')).toEqual(['exited']);
  expect(stateOf('context canceled: unknown', ['app'])).toEqual(['exited']);
});
