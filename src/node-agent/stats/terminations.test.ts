import { expect, test } from 'vitest';
import type { ContainerStatus } from '../../api/generated/types/core-v1.ts';
import { metrics } from '../../lib/metrics/registry.ts';
import { testPod } from '../testing/pods.ts';
import { TerminationCounter } from './terminations.ts';

test('TerminationCounter counts each container run once, and ignores runs that ended before the agent started', () => {
  const ended = (containerID: string) => ({ terminated: { containerID, exitCode: 139, reason: 'Error' } });
  const status = (states: object) => ({ containerStatuses: [{ name: 'app', ...states } as ContainerStatus] });
  const pod = { ...testPod(), status: status({ lastState: ended('a') }) };
  const counter = new TerminationCounter();
  counter.note(pod, status({ state: ended('b'), lastState: ended('a') }));
  counter.note(pod, status({ lastState: ended('b') }));
  counter.note(pod, status({ lastState: ended('c') }));
  expect(metrics.text()).toContain(
    'kubelet_terminated_containers_total{container_type="container",exit_code="139",reason="Error"} 2\n',
  );
});
