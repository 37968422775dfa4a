import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { ManualClock } from '../../lib/clock.ts';
import { ProbeManager, type ProbeManagerOptions } from './probe-manager.ts';

test('probes keep their period when the wall clock is set back', async () => {
  const clock = new ManualClock();
  let probes = 0;
  const execSync = async () => ({ exitCode: 0, stdout: String(++probes), stderr: '' });
  const runtime = { execSync } as unknown as ProbeManagerOptions['runtime'];
  const manager = new ProbeManager({ runtime, clock, onChange() {}, onFailure() {} });
  const container = { name: 'c', livenessProbe: { exec: { command: ['true'] }, periodSeconds: 10 } };
  clock.wallOffsetMs = 86_400_000;
  manager.sync('pod', [{ podUid: 'pod', containerId: 'c', container, startedAtMs: clock.nowMs(), podIp: '' }]);
  for (let period = 0; period < 3; period++) {
    clock.advance(10_000);
    await setImmediate();
    clock.wallOffsetMs = 0;
  }
  expect(probes).toBe(3);
});
