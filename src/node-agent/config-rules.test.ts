import { expect, it } from 'vitest';
import type { AgentSettings } from './config.ts';
import { settingsProblem } from './config-rules.ts';

const soft = (signal: string, amount: string) =>
  ({
    housekeeping: { evictionSoft: { [signal]: amount }, evictionSoftGracePeriodSeconds: { [signal]: 1 } },
  }) as AgentSettings;

it.each<[AgentSettings, string]>([
  [{ taints: ['gpu=yes'] }, 'taints: taint "gpu=yes": must have the form KEY[=VALUE]:EFFECT'],
  [{ taints: ['a b:NoSchedule'] }, 'taints: taint "a b:NoSchedule"'],
  [{ taints: ['a=1:NoSchedule', 'a=2:NoSchedule'] }, 'the same key and effect'],
  [{ reservedSystemCPUs: 'one' }, 'reservedSystemCPUs: "one"'],
  [soft('memory', '1Gi'), 'is not one of the signals'],
  [soft('memory.available', 'many%'), 'neither a quantity'],
  [soft('memory.available', '1GB'), 'housekeeping.evictionSoft: '],
  [{ housekeeping: { evictionSoft: { 'memory.available': '1Gi' } } }, 'needs an entry'],
])('settingsProblem refuses %j', (settings, problem) => {
  expect(settingsProblem(settings)).toContain(problem);
});

it('settingsProblem accepts valid settings', () => {
  const settings = { ...soft('nodefs.available', '20%'), taints: ['a:NoExecute', 'example.com/a=b:NoSchedule'] };
  expect(settingsProblem(settings)).toBeUndefined();
});
