import * as grpc from '@grpc/grpc-js';
import { expect, onTestFinished, test } from 'vitest';
import { systemClock } from '../../lib/clock.ts';
import { silentLogger } from '../../lib/logger.ts';
import { hollowMachine } from '../node/machine.ts';
import { startNodeAgent } from '../node-agent.ts';
import { FakeDispatcher } from '../testing/fake-dispatcher.ts';
import { FakeRuntime } from '../testing/fake-runtime.ts';
import { testPod } from '../testing/pods.ts';
import { createNoStorage } from '../volumes/no-storage.ts';

const podOf = (name: string, uid: string, claimName: string) =>
  testPod(
    { containers: [{ name: uid, image: 'app:1' }], volumes: [{ name: 'data', persistentVolumeClaim: { claimName } }] },
    { name, uid },
  );

async function startNode() {
  const master = new FakeDispatcher();
  await master.start();
  master.set({ apiVersion: 'v1', kind: 'Node', metadata: { name: 'node-1' } });
  const runtime = new FakeRuntime(Date.now);
  runtime.stubborn.add('old');
  const hostDns = { servers: [], searches: [], options: [] };
  const start = () =>
    startNodeAgent({
      identity: { name: 'node-1', address: '192.0.2.1', port: 10250, labels: {}, machine: hollowMachine('node-1') },
      masters: [master.address],
      credentials: grpc.credentials.createInsecure(),
      runtime,
      storage: { ...createNoStorage(), prepare: async () => undefined },
      facts: { seccompDir: '', clusterDns: [], clusterDomain: 'cluster.local', hostDns },
      clock: systemClock,
      logger: silentLogger,
    });
  let agent = await start();
  onTestFinished(async () => {
    for (const name of runtime.stubborn) runtime.kill(name);
    await agent.stop();
    master.stop();
  });
  const running = () => [...runtime.containers.values()].flatMap((one) => (one.state === 'running' ? one.name : []));
  const restartAgent = async (meanwhile: () => void = () => undefined) => {
    await agent.stop();
    meanwhile();
    agent = await start();
  };
  return { master, runtime, running, restartAgent };
}

test.each([
  ['db', 'runs'],
  ['renamed', 'runs'],
  ['db', 'restarts without its record'],
  ['renamed', 'restarts without its record'],
])(
  'pod %s starts only after a removed pod that uses the same claim has stopped, while the agent %s',
  async (name, course) => {
    const { master, runtime, running, restartAgent } = await startNode();
    const old = podOf('db', 'old', 'data');
    master.set(old);
    await expect.poll(running).toEqual(['old']);
    const replace = () => {
      if (name !== 'db') master.remove(old);
      master.set(podOf(name, 'new', 'data'));
      // An old pod whose spec is lost may use any claim in its namespace, so after an agent restart the unrelated pod
      // is put in another namespace.
      const unrelated = podOf('unrelated', 'unrelated', 'other');
      master.set(course === 'runs' ? unrelated : { ...unrelated, metadata: { ...unrelated.metadata, namespace: 'b' } });
    };
    if (course === 'runs') replace();
    else await restartAgent(replace);
    await expect.poll(running).toContain('unrelated');
    expect(running()).toEqual(['old', 'unrelated']);
    await expect.poll(() => runtime.calls.join()).toContain('stop old');
    runtime.kill('old');
    await expect.poll(running).toEqual(['unrelated', 'new']);
  },
);

test('a pod that ran at agent start, was replaced, and is brought back by a restore waits for its replacement on the same claim to stop', async () => {
  const { master, runtime, running, restartAgent } = await startNode();
  const first = podOf('db', 'first', 'data');
  master.set(first);
  await expect.poll(running).toEqual(['first']);
  await restartAgent();
  master.set(podOf('db', 'old', 'data'));
  await expect.poll(running).toEqual(['old']);
  master.set(first);
  master.set(podOf('unrelated', 'unrelated', 'other'));
  await expect.poll(running).toContain('unrelated');
  expect(running()).toEqual(['old', 'unrelated']);
  await expect.poll(() => runtime.calls.join()).toContain('stop old');
  runtime.kill('old');
  await expect.poll(running).toEqual(['unrelated', 'first']);
});
