/**
 * Measures the time that a volume of class `local` adds to a pod's start: `./trimast bench pod-volume [PODS] [MASTERS]`
 * (default 50 of each kind, and 3). Needs root.
 *
 * Each round starts a pod without a volume, a pod with a bound claim and a pod with a new claim, on one worker that
 * already has the image. The time runs from the create request to the watch event with phase Running.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster } from '../e2e/support/cluster.ts';
import { connect } from '../e2e/support/writer.ts';
import type { PersistentVolumeClaim, Pod } from '../src/api/generated/types/core-v1.ts';
import { resources } from '../src/api/types.ts';
import { machineLoad } from './node/machine-load.ts';
import { PodWatch } from './node/pod-times.ts';
import { quantiles, save } from './node/results.ts';

const rounds = Number(process.argv[2] ?? 50);
const masters = Number(process.argv[3] ?? 3);
/** The target: the most milliseconds that a bound claim may add to the median start time. */
const bar = 50;
const warmUp = 3;
/** Long enough for the cleanup after a pod's removal to finish. */
const pauseMs = 300;
const kinds = ['no volume', 'a volume that is there', 'a new volume'] as const;

const claim = (name: string): PersistentVolumeClaim => ({
  apiVersion: 'v1',
  kind: 'PersistentVolumeClaim',
  metadata: { name, namespace: 'default' },
  spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '16Mi' } } },
});

const pod = (name: string, claimName?: string): Pod => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name, namespace: 'default' },
  spec: {
    terminationGracePeriodSeconds: 0,
    containers: [
      {
        name: 'main',
        image: 'trimast.local/busybox',
        command: ['sleep', 'infinity'],
        ...(claimName !== undefined && { volumeMounts: [{ name: 'data', mountPath: '/data' }] }),
      },
    ],
    ...(claimName !== undefined && { volumes: [{ name: 'data', persistentVolumeClaim: { claimName } }] }),
  },
});

const cluster = new Cluster();
const times = kinds.map((): number[] => []);

try {
  await cluster.up('--masters', String(masters), '--workers', '1');
  const client = connect(cluster.kubeconfig);
  const watch = await PodWatch.start(client, 'default');
  const namespace = 'default';

  /** Runs and deletes a pod. Returns the milliseconds until it was Running. */
  const runPod = async (one: Pod): Promise<number> => {
    const name = one.metadata!.name!;
    const sentMs = performance.now();
    await client.create(resources.pods, one);
    await watch.until(() => watch.of(name).runningMs !== undefined);
    const tookMs = watch.of(name).runningMs! - sentMs;
    const remove = () => client.delete(resources.pods, { namespace, name });
    // Retry once: if the pod took seconds to start, the server may have closed the idle connection.
    await remove().catch(remove);
    await watch.until(() => watch.of(name).goneMs !== undefined);
    await sleep(pauseMs);
    return tookMs;
  };

  await client.create(resources.persistentVolumeClaims, claim('kept'));
  await runPod(pod('first', 'kept'));
  const load = machineLoad();
  for (let round = -warmUp; round < rounds; round++) {
    const name = `new-${round + warmUp}`;
    const took = [await runPod(pod(`plain-${round + warmUp}`)), await runPod(pod(`kept-${round + warmUp}`, 'kept'))];
    await client.create(resources.persistentVolumeClaims, claim(name));
    took.push(await runPod(pod(name, name)));
    await client.delete(resources.persistentVolumeClaims, { namespace, name });
    if (round >= 0) for (const [i, ms] of took.entries()) times[i]!.push(ms);
  }
  const busy = load();
  await watch.stop();
  client.close();

  console.log(`${rounds} pods of each kind, ${masters} masters; ${busy}`);
  const found = times.map(quantiles);
  for (const [i, kind] of kinds.entries()) {
    const { p50, p90, max } = found[i]!;
    const more = Math.round(p50 - found[0]!.p50);
    console.log(`${kind.padEnd(24)} p50 ${p50}  p90 ${p90}  max ${max} ms${i > 0 ? `  (+${more})` : ''}`);
  }
  const isMet = found[1]!.p50 - found[0]!.p50 <= bar;
  console.log(`bar: at most ${bar} ms more with an existing volume: ${isMet ? 'met' : 'MISSED'}`);
  save('pod volume', { rounds, masters, busy, ...Object.fromEntries(kinds.map((kind, i) => [kind, found[i]])) });
  process.exitCode = isMet ? 0 : 1;
} finally {
  await cluster.destroy();
}
