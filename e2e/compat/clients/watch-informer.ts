/**
 * Runs an informer of @kubernetes/client-node in a separate process while a master is killed. It uses the same protocol
 * with the test as `go/internal/session`.
 */
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  ApiException,
  CoordinationV1Api,
  CoreV1Api,
  KubeConfig,
  makeInformer,
  PatchStrategy,
  setHeaderOptions,
  type V1ConfigMap,
  V1MicroTime,
} from '@kubernetes/client-node';

const settleWithinMs = 60_000;
const mapCount = 20;
const namespace = process.env.SESSION_NAMESPACE ?? '';

/** Records the latest value of each ConfigMap, and all values that it has had. */
class Knowledge {
  readonly last = new Map<string, string>();
  readonly ever = new Set<string>();

  put(name: string, value: string): void {
    this.last.set(name, value);
    this.ever.add(`${name}=${value}`);
  }
}

const config = new KubeConfig();
config.loadFromFile(process.env.KUBECONFIG ?? '');
const core = config.makeApiClient(CoreV1Api);
const leases = config.makeApiClient(CoordinationV1Api);
const seen = new Knowledge();
const written = new Knowledge();
let restarts = 0;

const informer = makeInformer(config, `/api/v1/namespaces/${namespace}/configmaps`, () =>
  core.listNamespacedConfigMap({ namespace }),
);
const saw = ({ metadata, data }: V1ConfigMap) => {
  if (data?.round) seen.put(metadata!.name!, data.round);
};
informer.on('add', saw);
informer.on('update', saw);
informer.on('delete', ({ metadata }) => void seen.last.delete(metadata!.name!));
// The library's documentation requires the caller to restart a failed watch.
informer.on('error', () => {
  restarts++;
  setTimeout(() => void informer.start().catch(() => undefined), 200);
});
await informer.start();

const renewed = { times: 0, refused: 0 };
await leases.createNamespacedLease({
  namespace,
  body: { metadata: { name: 'held' }, spec: { holderIdentity: 'session', leaseDurationSeconds: 15 } },
});

let finished = false;
const lines = createInterface({ input: process.stdin });
void once(lines, 'line').then(() => {
  finished = true;
  lines.close();
});
say({ event: 'ready' });

let refused = 0;
for (let round = 0; !finished; round++) {
  try {
    await write(`m-${round % mapCount}`, round);
  } catch {
    refused++;
    await sleep(100);
  }
  if (round % 20 === 0) await renew();
  await sleep(5);
}
for (let index = 0; index < mapCount; index++) await writeLast(`m-${index}`);
const same = await until(() => equal(seen.last, written.last));
await informer.stop();
const missed = [...written.ever].filter((value) => !seen.ever.has(value));
say({ event: 'result', acknowledged: written.ever.size, refused, same, missed, restarts, renewed: renewed.times });
process.exit(0);

/** Creates, replaces, patches or deletes the ConfigMap, depending on the round. */
async function write(name: string, round: number): Promise<void> {
  const value = String(round);
  const body = { metadata: { name }, data: { round: value } };
  const signal = AbortSignal.timeout(10_000);
  switch (Math.floor(round / mapCount) % 4) {
    case 0:
      await bounded(core.createNamespacedConfigMap({ namespace, body }), signal);
      break;
    case 1:
      await bounded(core.replaceNamespacedConfigMap({ namespace, name, body }), signal);
      break;
    case 2: {
      const merge = setHeaderOptions('Content-Type', PatchStrategy.MergePatch);
      await bounded(core.patchNamespacedConfigMap({ namespace, name, body: { data: body.data } }, merge), signal);
      break;
    }
    default:
      await bounded(core.deleteNamespacedConfigMap({ namespace, name }), signal);
      written.last.delete(name);
      return;
  }
  written.put(name, value);
}

/**
 * Retries writing a final value until the write is acknowledged. Earlier unacknowledged writes may or may not have been
 * applied, so the end state would otherwise be unknown.
 */
async function writeLast(name: string): Promise<void> {
  const body = { metadata: { name }, data: { round: 'last' } };
  const done = await until(async () => {
    try {
      await core.replaceNamespacedConfigMap({ namespace, name, body });
    } catch (error) {
      if (!(error instanceof ApiException) || error.code !== 404) return false;
      await core.createNamespacedConfigMap({ namespace, body });
    }
    return true;
  });
  if (!done) throw new Error(`"${name}" could not be written in the end`);
  written.put(name, 'last');
}

async function renew(): Promise<void> {
  try {
    const lease = await leases.readNamespacedLease({ namespace, name: 'held' });
    lease.spec!.renewTime = new V1MicroTime();
    await leases.replaceNamespacedLease({ namespace, name: 'held', body: lease });
    renewed.times++;
  } catch {
    renewed.refused++;
  }
}

async function bounded<T>(promise: Promise<T>, signal: AbortSignal): Promise<T> {
  const late = once(signal, 'abort').then(() => Promise.reject(new Error('no answer in time')));
  return Promise.race([promise, late]);
}

async function until(holds: () => boolean | Promise<boolean>): Promise<boolean> {
  const deadlineMs = performance.now() + settleWithinMs;
  while (performance.now() < deadlineMs) {
    try {
      if (await holds()) return true;
    } catch {
      // Retries, because the masters may be electing a leader.
    }
    await sleep(50);
  }
  return false;
}

function equal(a: ReadonlyMap<string, string>, b: ReadonlyMap<string, string>): boolean {
  return a.size === b.size && [...a].every(([key, value]) => b.get(key) === value);
}

function say(value: object): void {
  console.log(JSON.stringify(value));
}
