/** Tests when pods are evicted from a tainted node. Tolerations count only time in which eviction was possible. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { Event, Node, Pod, Taint, Toleration } from '../../api/generated/types/core-v1.ts';
import { ApiError } from '../../api/status.ts';
import { resources } from '../../api/types.ts';
import { FakeApiClient } from '../../client/testing/fake-api-client.ts';
import { contextFor, ManualClock } from '../testing/harness.ts';
import { nodeOf, podOf } from '../testing/objects.ts';
import { nodeLifecycleController } from './controller.ts';

let clock: ManualClock;
let client: FakeApiClient;
let stop: () => void;
let alive: Set<string>;
let heardMs: Map<string, number>;

beforeEach(() => {
  clock = new ManualClock(1_000_000);
  client = new FakeApiClient(clock);
  stop = () => undefined;
  alive = new Set();
  heardMs = new Map();
});
afterEach(() => stop());

/** Stops the current leader, if any, and starts a new one. */
function lead(evictionMs?: number): void {
  stop();
  const leadership = contextFor(client, clock);
  stop = leadership.stop;
  const lastSeen = async (nodes: string[]) =>
    nodes.map((name) => (heardMs.has(name) ? clock.nowMs() - heardMs.get(name)! : -1));
  void nodeLifecycleController(leadership.context, { lastSeen, graceMs: 10_000, evictionMs }).run();
}

async function pass(seconds: number): Promise<void> {
  for (let second = 0; second < seconds; second++) {
    clock.advance(1_000);
    for (const name of alive) heardMs.set(name, clock.nowMs());
    await client.idle(4);
  }
}

const forSeconds = (tolerationSeconds: number): Toleration => ({
  operator: 'Exists',
  effect: 'NoExecute',
  tolerationSeconds,
});

function addPod(name: string, node: string, ...tolerations: Toleration[]): void {
  const pod = podOf({ name, node, readySinceMs: 0, createdMs: clock.nowMs() });
  client.seed(resources.pods, { ...pod, spec: { ...pod.spec!, tolerations } });
}

/** Adds nodes `PREFIX0`, `PREFIX1`, …, each with a pod of the same name. */
function addNodes(count: number, tolerationSeconds: number, prefix = 'n', labels = {}): string[] {
  return Array.from({ length: count }, (_, index) => {
    const name = `${prefix}${index}`;
    client.seed(resources.nodes, { ...nodeOf(name), metadata: { name, labels } });
    addPod(name, name, forSeconds(tolerationSeconds));
    alive.add(name);
    return name;
  });
}

function lose(...names: string[]): void {
  for (const name of names) alive.delete(name);
}

function report(name: string, ready: 'True' | 'False'): void {
  alive.add(name);
  heardMs.set(name, clock.nowMs());
  client.change<Node>(resources.nodes, { name }, (node) => {
    node.status = nodeOf(name, ready).status;
  });
}

function setTaints(name: string, ...taints: Taint[]): void {
  client.change<Node>(resources.nodes, { name }, (node) => {
    node.spec = { taints };
  });
}

const evicted = () =>
  client.all<Pod>(resources.pods).flatMap(({ metadata }) => (metadata?.deletionTimestamp ? [metadata.name] : []));
const reasons = () => client.all<Event>(resources.events).map(({ reason }) => reason);

describe('lost nodes', () => {
  it('get their full toleration time after a period in which every node was lost', async () => {
    lose(...addNodes(2, 30));
    lead();
    await pass(100);
    expect(reasons()).toContain('EvictionsPaused');
    report('n0', 'True');
    await pass(27);
    expect(evicted()).toEqual([]);
    await pass(6);
    expect(evicted()).toEqual(['n1']);
  });

  it('keep their pods while all five nodes of a cluster return one by one', async () => {
    const names = addNodes(5, 30);
    lose(...names);
    lead();
    await pass(60);
    for (const [index, name] of names.entries()) {
      report(name, 'True');
      await pass(index < 2 ? 60 : 10);
    }
    expect(evicted()).toEqual([]);
  });

  it.each([2, 3])('lose their pods in a cluster of %i with one survivor', async (count) => {
    const lost = addNodes(count, 30).slice(1);
    lose(...lost);
    lead();
    await pass(48);
    expect(evicted()).toEqual(lost);
  });

  it('keep their pods while every node reports that it is not ready', async () => {
    for (const name of addNodes(2, 5)) report(name, 'False');
    lead();
    await pass(30);
    expect(evicted()).toEqual([]);
  });

  it('lose their pods even if leaders change faster than the toleration expires', async () => {
    addNodes(2, 60);
    lose('n1');
    for (let term = 0; term < 5; term++) {
      lead();
      await pass(25);
      if (term < 2) expect(evicted()).toEqual([]);
    }
    expect(evicted()).toEqual(['n1']);
  });

  it.each([
    ['stopped', true],
    ['frozen', false],
  ])('keep their pods across eight hours in which the masters were %s', async (_, isStopped) => {
    addNodes(2, 60);
    lose('n1');
    lead();
    await pass(20);
    if (isStopped) stop();
    clock.advance(8 * 3_600_000);
    if (isStopped) lead();
    await pass(30);
    expect(evicted()).toEqual([]);
    await pass(40);
    expect(evicted()).toEqual(['n1']);
  });

  it('keep their pods under a new leader that has heard from no Ready node', async () => {
    addNodes(2, 23);
    lose('n1');
    lead();
    await pass(33);
    stop();
    lose('n0');
    heardMs.clear();
    lead();
    await pass(60);
    expect(evicted()).toEqual([]);
  });

  it('lose their pods when a whole zone is lost and another is healthy', async () => {
    addNodes(1, 5, 'a', { 'topology.kubernetes.io/zone': 'a' });
    const lost = addNodes(4, 5, 'b', { 'topology.kubernetes.io/zone': 'b' });
    lose(...lost);
    lead();
    await pass(25);
    expect(evicted()).toEqual(lost);
  });

  it('do not count toward a disruption if they have the exclude-disruption label', async () => {
    addNodes(1, 5);
    const lost = addNodes(4, 5, 'spot', { 'node.kubernetes.io/exclude-disruption': '' });
    lose(...lost);
    lead();
    await pass(25);
    expect(evicted()).toEqual(lost);
  });

  it('keep their pods if the only Ready node is excluded from disruption counts', async () => {
    lose(...addNodes(2, 5));
    addNodes(1, 5, 'master', { 'node.kubernetes.io/exclude-disruption': '' });
    lead();
    await pass(40);
    expect(evicted()).toEqual([]);
  });

  it('keep their pods while both zones are lost, and lose them in the remaining zone once the other returns', async () => {
    const zones = ['a', 'b'].flatMap((zone) => addNodes(1, 5, zone, { 'topology.kubernetes.io/zone': zone }));
    lose(...zones);
    lead();
    await pass(40);
    expect(evicted()).toEqual([]);
    report('a0', 'True');
    await pass(9);
    expect(evicted()).toEqual(['b0']);
  });

  it("restart their pods' toleration time when they change from unreachable to not ready", async () => {
    addNodes(2, 30);
    lose('n1');
    lead();
    await pass(35);
    report('n1', 'False');
    await pass(27);
    expect(evicted()).toEqual([]);
    await pass(6);
    expect(evicted()).toEqual(['n1']);
  });

  it('lose their pods one node at a time when most of a large cluster is unhealthy', async () => {
    for (const name of addNodes(60, 5).slice(20)) report(name, 'False');
    lead();
    await pass(90);
    expect(evicted()).toHaveLength(1);
    expect(reasons()).toContain('EvictionsSlowed');
    await pass(30);
    expect(evicted()).toHaveLength(2);
  });

  it('lose a pod that does not tolerate the out-of-service taint, although evictions are paused', async () => {
    lose(...addNodes(4, 30).slice(1));
    addPod('db', 'n1', { ...forSeconds(30), key: 'node.kubernetes.io/unreachable' });
    lead();
    await pass(60);
    expect(evicted()).toEqual([]);
    const { spec } = client.find<Node>(resources.nodes, { name: 'n1' })!;
    setTaints('n1', ...spec!.taints!, { key: 'node.kubernetes.io/out-of-service', effect: 'NoExecute' });
    await pass(2);
    expect(evicted()).toEqual(['db']);
  });

  it('keep a pod that has the default toleration until evictionMs has passed', async () => {
    addNodes(2, 300);
    addPod('impatient', 'n1', forSeconds(20));
    lose('n1');
    lead(400_000);
    await pass(390);
    expect(evicted()).toEqual(['impatient']);
    await pass(30);
    expect(evicted()).toEqual(['n1', 'impatient']);
  });
});

describe('a NoExecute taint without timeAdded', () => {
  const repair = { key: 'repair', value: 'now', effect: 'NoExecute' };
  beforeEach(async () => {
    addNodes(1, 30);
    lead();
    await pass(5);
    setTaints('n0', repair);
  });

  it('counts toleration time from when the controller first saw the taint', async () => {
    await pass(28);
    expect(evicted()).toEqual([]);
    await pass(5);
    expect(evicted()).toEqual(['n0']);
  });

  it('restarts its timer when it is removed and added again, and leaves no annotation', async () => {
    await pass(25);
    setTaints('n0');
    await pass(1);
    expect(client.find<Node>(resources.nodes, { name: 'n0' })?.metadata?.annotations ?? {}).toEqual({});
    setTaints('n0', repair);
    await pass(25);
    expect(evicted()).toEqual([]);
  });

  it('gives a pod that arrives later its whole toleration', async () => {
    await pass(40);
    addPod('late', 'n0', forSeconds(30));
    await pass(28);
    expect(evicted()).toEqual(['n0']);
    await pass(5);
    expect(evicted()).toEqual(['n0', 'late']);
  });

  it('evicts a pod that does not tolerate a second taint, or whose toleration of that taint expires', async () => {
    const other = { key: 'other', effect: 'NoExecute' };
    addPod('partly', 'n0', { key: 'repair', operator: 'Exists' });
    addPod('briefly', 'n0', { key: 'repair', operator: 'Exists' }, { ...forSeconds(5), key: 'other' });
    await pass(3);
    setTaints('n0', repair, other);
    await pass(2);
    expect(evicted()).toEqual(['partly']);
    await pass(6);
    expect(evicted()).toEqual(['partly', 'briefly']);
  });

  it('does not evict a replacement pod that has the same name as the pod that is due for eviction', async () => {
    await pass(25);
    client.holdWatches(resources.pods);
    const key = { namespace: 'default', name: 'n0' };
    client.change<Pod>(resources.pods, key, (pod) => {
      pod.metadata!.uid = 'successor';
    });
    await pass(15);
    expect(evicted()).toEqual([]);
  });

  it('evicts nothing after the node was deleted', async () => {
    await pass(25);
    client.remove(resources.nodes, { name: 'n0' });
    await pass(15);
    expect(evicted()).toEqual([]);
  });

  it('never evicts a pod whose first matching toleration has no limit', async () => {
    addPod('stays', 'n0', { operator: 'Exists' }, forSeconds(1));
    await pass(10);
    expect(evicted()).toEqual([]);
  });

  it('evicts no pods after it is removed, even if the cache still shows it', async () => {
    await pass(5);
    client.holdWatches(resources.nodes);
    setTaints('n0');
    addPod('intolerant', 'n0');
    await pass(40);
    expect(evicted()).toEqual([]);
  });
});

describe('user-defined taints', () => {
  const taint = (key: string, value = ''): Taint => ({ key, value, effect: 'NoExecute' });
  const only = (key: string, tolerationSeconds?: number): Toleration => ({
    key,
    operator: 'Exists',
    tolerationSeconds,
  });
  const setTaints = (...taints: Taint[]) =>
    client.change<Node>(resources.nodes, { name: 'n0' }, (node) => void Object.assign(node.spec!, { taints }));
  const podKey = { namespace: 'default', name: 'guest' };
  const tolerate = (...tolerations: Toleration[]) =>
    client.change<Pod>(resources.pods, podKey, ({ spec }) => void Object.assign(spec!, { tolerations }));
  const isEvicted = () => client.find(resources.pods, podKey)?.metadata?.deletionTimestamp !== undefined;

  it.each<[string, Toleration[], Taint[], (() => unknown) | undefined, boolean]>([
    ['tolerates one of two taints', [only('a')], [taint('a'), taint('b')], undefined, true],
    ['tolerates another value', [{ key: 'a', operator: 'Equal', value: 'x' }], [taint('a', 'y')], undefined, true],
    [
      'has two tolerations, of which one ends',
      [only('a', 5), only('b', 100)],
      [taint('a'), taint('b')],
      undefined,
      true,
    ],
    ['has a negative toleration', [only('a', -1)], [taint('a')], undefined, true],
    ['meets only NoSchedule', [], [{ key: 'a', effect: 'NoSchedule' }], undefined, false],
    ['loses its toleration', [only('a')], [taint('a')], () => tolerate(), true],
    ['outlasts the taint', [only('a', 5)], [taint('a')], () => setTaints(), false],
    [
      'outlasts the taint with the limit',
      [only('a', 5), only('b')],
      [taint('a'), taint('b')],
      () => setTaints(taint('b')),
      false,
    ],
    ['outlasts its Node', [only('a', 5)], [taint('a')], () => client.remove(resources.nodes, { name: 'n0' }), false],
  ])('decide whether to evict a pod that %s', async (_, tolerations, taints, later, expected) => {
    addNodes(2, 300);
    addPod('guest', 'n0', ...tolerations);
    lead();
    setTaints(...taints);
    await pass(2);
    later?.();
    await pass(8);
    expect(isEvicted()).toBe(expected);
  });

  it('do not evict a pod whose new toleration is missing from the cache', async () => {
    addNodes(2, 300);
    addPod('guest', 'n0');
    lead();
    await pass(2);
    client.holdWatches(resources.pods);
    tolerate(only('a'));
    setTaints(taint('a'));
    await pass(3);
    expect(isEvicted()).toBe(false);
  });
});

describe('a pod that meets a NoExecute taint', () => {
  const repair = { key: 'repair', effect: 'NoExecute' };
  const key = { namespace: 'default', name: 'guest' };
  const change = (spec: Partial<Pod['spec']>) =>
    client.change<Pod>(resources.pods, key, (pod) => void Object.assign(pod.spec!, spec));
  beforeEach(() => void addNodes(2, 3_600));

  it.each<[string, string, Toleration[], Partial<Pod['spec']>, string[]]>([
    ['stays unscheduled', '', [], {}, []],
    ['is bound to the node later', '', [], { nodeName: 'n0' }, ['guest']],
    ['is bound to the node later and tolerates it', '', [{ operator: 'Exists' }], { nodeName: 'n0' }, []],
    ['has its toleration shortened', 'n0', [forSeconds(600)], { tolerations: [forSeconds(4)] }, ['guest']],
    ['has its toleration extended', 'n0', [forSeconds(5)], { tolerations: [forSeconds(600)] }, []],
    ['tolerates it for longer than a date can express', 'n0', [forSeconds(2 ** 62)], {}, []],
    ['tolerates only the effect NoSchedule', 'n0', [{ operator: 'Exists', effect: 'NoSchedule' }], {}, ['guest']],
  ])(
    'is evicted only if it is on the node and does not tolerate the taint long enough: it %s',
    async (_, node, tolerations, later, expected) => {
      addPod('guest', node, ...tolerations);
      setTaints('n0', repair);
      lead();
      await pass(2);
      change(later);
      await pass(8);
      expect(evicted()).toEqual(expected);
    },
  );

  it('is evicted when its Node is created later', async () => {
    addPod('guest', 'new');
    lead();
    await pass(2);
    client.seed(resources.nodes, { ...nodeOf('new'), spec: { taints: [repair] } });
    await pass(2);
    expect(evicted()).toEqual(['guest']);
    expect(client.all<Event>(resources.events)).toMatchObject([
      { reason: 'TaintManagerEviction', involvedObject: { kind: 'Pod', ...key, uid: 'uid-guest' } },
    ]);
  });

  it('is evicted on time while the eviction of another pod keeps failing', async () => {
    addPod('protected', 'n0');
    addPod('guest', 'n0', forSeconds(25));
    client.intercept = (call) => {
      if (call.verb === 'patch' && JSON.stringify(call.body).includes('uid-protected'))
        throw new ApiError('Forbidden', 'denied by a webhook');
    };
    setTaints('n0', repair);
    lead();
    await pass(29);
    expect(evicted()).toEqual(['guest']);
    client.intercept = undefined;
    await pass(61);
    expect(evicted().sort()).toEqual(['guest', 'protected']);
  });
});

describe('the readiness of a pod on a lost node', () => {
  const readiness = (name: string) =>
    client.find<Pod>(resources.pods, { namespace: 'default', name })?.status?.conditions?.[0]?.status;
  beforeEach(() => {
    addNodes(2, 3_600);
    lose('n1');
    lead();
  });

  it('becomes False on a retry if the first write fails', async () => {
    client.intercept = ({ verb, resource }) => {
      if (verb === 'patch' && resource.resource === 'pods') throw new ApiError('InternalError', 'no quorum');
    };
    await pass(14);
    expect(readiness('n1')).toBe('True');
    client.intercept = undefined;
    await pass(10);
    expect([readiness('n0'), readiness('n1')]).toEqual(['True', 'False']);
  });

  it('becomes False if the pod appears after the loss', async () => {
    await pass(14);
    addPod('late', 'n1', forSeconds(3_600));
    await pass(1);
    expect(readiness('late')).toBe('False');
  });

  it('is restored if the pod cache catches up only after the node has returned', async () => {
    await pass(2);
    client.holdWatches(resources.pods);
    await pass(12);
    expect(readiness('n1')).toBe('False');
    report('n1', 'True');
    await pass(10);
    client.releaseWatches();
    await pass(3);
    expect(readiness('n1')).toBe('True');
  });
});
