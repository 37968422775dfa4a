import { expect, test } from 'vitest';
import type { Node } from '../../api/generated/types/core-v1.ts';
import { ManualClock } from '../../lib/clock.ts';
import { silentLogger as logger } from '../../lib/logger.ts';
import { HostKeeper, problemGraceMs } from './host-keeper.ts';
import { HostReport } from './host-report.ts';
import { forwarding, networkRules, podNetwork, resolvers } from './network.ts';
import type { Requirement } from './requirement.ts';

const turn = () => new Promise(setImmediate);

async function keep(...requirements: Requirement[]) {
  const clock = new ManualClock();
  const seen = { changes: 0 };
  const keeper = new HostKeeper({ requirements, clock, logger, onChange: () => seen.changes++ });
  void keeper.start();
  await turn();
  const pass = async (durationMs: number) => {
    for (let ms = 0; ms < durationMs; ms += 1_000) {
      clock.advance(1_000);
      await turn();
    }
  };
  return { keeper, seen, pass, reasons: () => keeper.problems.map(({ reason }) => reason) };
}

test('a problem that is repaired within the grace period is never reported', async () => {
  let off = ['net.ipv4.ip_forward'];
  const { seen, pass } = await keep(forwarding({ checkForwarding: () => off }));
  await pass(problemGraceMs - 5_000);
  off = [];
  await pass(60_000);
  expect(seen.changes).toBe(0);
});

test('lasting network problems are reported within 30 s, while another requirement hangs, and until they end', async () => {
  let isBroken = true;
  const { reasons, pass } = await keep(
    { name: 'hanging', intervalMs: 5_000, reconcile: () => new Promise(() => undefined) },
    forwarding({ checkForwarding: () => (isBroken ? ['net.ipv4.ip_forward'] : []) }),
    podNetwork({ podNetworkFailure: () => (isBroken ? 'ip failed' : undefined) }),
    networkRules({ staleTables: () => (isBroken ? [{ table: 'ip t', error: 'refused' }] : []) }),
    resolvers({ followResolvers: () => isBroken }),
  );
  await pass(30_000);
  expect(reasons()).toEqual(['ForwardingDisabled', 'PodNetworkFailing', 'NetworkRulesStale', 'NoUpstreamDns']);
  isBroken = false;
  await pass(5_000);
  expect(reasons()).toEqual([]);
});

test('an error that differs at every attempt is reported once, on one line, and outlasts a failing check', async () => {
  let attempts = 0;
  const podNetworkFailure = () => {
    if (++attempts > 10) throw new Error('unknown');
    return `attempt\n${attempts}`;
  };
  const { keeper, seen, pass } = await keep(podNetwork({ podNetworkFailure }));
  await pass(120_000);
  expect(seen.changes).toBe(1);
  expect(keeper.problems[0]?.message).toMatch(/: attempt 5$/);
});

test('many pod changes cause one early reconciliation, and only of the requirements that follow pods', async () => {
  const runs: string[] = [];
  const requirement = (name: string, followsPods: boolean): Requirement => ({
    ...{ name, followsPods, intervalMs: 5_000 },
    reconcile: () => void runs.push(name),
  });
  const { keeper, pass } = await keep(requirement('ports', true), requirement('other', false));
  for (let i = 0; i < 3; i++) keeper.podsChanged();
  await pass(1_000);
  expect(runs).toEqual(['ports', 'other', 'ports']);
});

test.each([
  ['is cleared if an earlier agent process left it', [{ type: 'HostProblem', status: 'True' }], []],
  ['is left out if the Node never had it', [], undefined],
])('the condition %s, after one successful read of the Node', async (_, conditions, expected) => {
  const clock = new ManualClock();
  let reads = 0;
  const readNode = async (): Promise<Node> => {
    if (++reads === 1) throw new Error('no master');
    return { status: { conditions } };
  };
  const report = new HostReport({ clock, readNode, onChange: () => undefined });
  for (let i = 0; i < 10; i++) {
    report.of([]);
    await turn();
    clock.advance(10_000);
  }
  expect([report.of([]), reads]).toEqual([expected, 2]);
});
