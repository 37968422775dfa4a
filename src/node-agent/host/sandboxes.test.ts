import { expect, test } from 'vitest';
import { silentLogger } from '../../lib/logger.ts';
import { PAUSE_IMAGE } from '../images/build-image.ts';
import type { SandboxImageState } from '../images/sandbox-image.ts';
import type { WantedPod } from '../pod/types.ts';
import { testContainer, testPod } from '../testing/pods.ts';
import type { SandboxState } from './requirement.ts';
import { sandboxCreation, sandboxImage } from './sandboxes.ts';

function failing(message: string, spec: Partial<WantedPod['spec']> = {}): SandboxState {
  return { pod: testPod(spec), isObserved: true, isRunning: false, ips: [], failure: { message, failures: 1 } };
}

function imageIn(state: SandboxImageState, sandboxes: SandboxState[]) {
  const host = { state, sandboxes, canBuild: true, calls: [] as string[] };
  const build = (call: string) => async () => {
    host.calls.push(call);
    if (!host.canBuild) throw new Error('disk is full');
    host.state = 'present';
  };
  const inspect = async () => {
    host.calls.push('inspect');
    return host.state;
  };
  const image = { inspect, restore: build('restore'), replace: build('replace') };
  return { host, requirement: sandboxImage(image, () => host.sandboxes, silentLogger) };
}

test('the sandbox image is inspected once per failed attempt, and replaced if it is damaged', async () => {
  const { host, requirement } = imageIn('damaged', []);
  await requirement.reconcile();
  expect(host.calls).toEqual([]);
  host.sandboxes = [failing('exec format error')];
  expect([await requirement.reconcile(), await requirement.reconcile()]).toEqual([undefined, undefined]);
  expect(host.calls).toEqual(['inspect', 'replace']);
});

test('a damaged sandbox image is replaced when sandboxes are created without an error and then exit', async () => {
  const { host, requirement } = imageIn('damaged', [{ ...failing(''), failure: undefined, attempt: 1 }]);
  await requirement.reconcile();
  expect(host.calls).toEqual(['inspect', 'replace']);
});

test('a missing sandbox image that cannot be built blocks all pods until it can, even after the pod is gone', async () => {
  const { host, requirement } = imageIn('missing', [failing(`cannot pull ${PAUSE_IMAGE}`)]);
  host.canBuild = false;
  const problem = {
    reason: 'SandboxImageMissing',
    message: expect.stringContaining('disk is full'),
    blocksAllPods: true,
  };
  expect(await requirement.reconcile()).toEqual(problem);
  host.sandboxes = [];
  expect(await requirement.reconcile()).toEqual(problem);
  host.canBuild = true;
  expect([await requirement.reconcile(), host.state]).toEqual([undefined, 'present']);
});

test('a missing sandbox image is no problem if no error names it, because containerd may use another', async () => {
  const { host, requirement } = imageIn('missing', [failing('bad sysctl')]);
  host.canBuild = false;
  expect(await requirement.reconcile()).toBeUndefined();
});

test('failing sandboxes are blamed on the host only if several pods fail whose specs cannot be the cause', () => {
  const check = (...sandboxes: SandboxState[]) =>
    sandboxCreation(
      () => sandboxes,
      'n1',
      () => true,
    ).reconcile();
  const plain = failing('no CNI plugin');
  const tiny = failing('', { containers: [testContainer('app', { resources: { limits: { memory: '100m' } } })] });
  expect(check(plain, tiny, failing('', { runtimeClassName: 'absent' }))).toBeUndefined();
  expect(check(plain, plain)).toEqual({ reason: 'SandboxCreationFailing', message: expect.stringContaining('no CNI') });
});

test("attempts that failed while the runtime's network was not ready are not blamed on the host", () => {
  let isNetworkReady = false;
  let sandboxes = [failing('cni plugin not initialized'), failing('cni plugin not initialized')];
  const requirement = sandboxCreation(
    () => sandboxes,
    'n1',
    () => isNetworkReady,
  );
  expect(requirement.reconcile()).toBeUndefined();
  isNetworkReady = true;
  expect(requirement.reconcile()).toBeUndefined();
  sandboxes = sandboxes.map((sandbox) => ({ ...sandbox, failure: { message: 'disk is full', failures: 2 } }));
  expect(requirement.reconcile()).toMatchObject({ reason: 'SandboxCreationFailing' });
});
