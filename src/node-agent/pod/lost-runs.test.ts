import { expect, test } from 'vitest';
import type { ContainerStatus } from '../../api/generated/types/core-v1.ts';
import { observation, runtimeContainer, testPod } from '../testing/pods.ts';
import { lostRuns } from './lost-runs.ts';
import { plan } from './plan.ts';

const status = (state: ContainerStatus['state']) => ({
  containerStatuses: [
    { name: 'app', containerID: 'containerd://x', restartCount: 0, image: 'i', imageID: '', ready: false, state },
  ],
});
const running = status({ running: { startedAt: '2026-01-01T00:00:00Z' } });

test('a container that the runtime has lost counts as exited, and is not restarted under restartPolicy Never', () => {
  const pod = testPod({ restartPolicy: 'Never' });
  const [lost] = lostRuns(pod, running, []);
  expect(lost).toMatchObject({ id: 'x', state: 'exited', exitCode: 137, reason: 'ContainerStatusUnknown' });
  const input = { ending: undefined, hasData: true, hasVolumes: false, nowMs: 1_000, hashOf: () => 'h' };
  expect(plan({ ...input, pod, observed: observation({ sandboxes: [], containers: [lost!] }) })).toEqual({
    do: 'wait',
  });
});

test('a lost container keeps its reported exit status', () => {
  const terminated = { exitCode: 0, reason: 'Completed', finishedAt: '2026-01-01T00:00:01Z' };
  const [lost] = lostRuns(testPod({ restartPolicy: 'OnFailure' }), status({ terminated }), []);
  expect(lost).toMatchObject({ exitCode: 0, reason: 'Completed', finishedAtMs: Date.parse(terminated.finishedAt) });
});

test('a container is not reported as lost if it exists, never started, or will be restarted', () => {
  const pod = testPod({ restartPolicy: 'Never' });
  expect(lostRuns(pod, running, [runtimeContainer('app')])).toEqual([]);
  expect(lostRuns(pod, undefined, [])).toEqual([]);
  expect(lostRuns(testPod({ restartPolicy: 'OnFailure' }), running, [])).toEqual([]);
});
