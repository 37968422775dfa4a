import { expect, test } from 'vitest';
import type { Pod } from '../../api/generated/types/core-v1.ts';
import type { NetworkPolicy, NetworkPolicyPeer } from '../../api/generated/types/networking-v1.ts';
import { Prng } from '../../lib/prng.ts';
import { compilePolicy, selects } from '../../network/policies/compile.ts';
import { PolicyPlanner, policyPod } from '../../network/policies/planner.ts';
import { type Item, itemOf } from '../items.ts';
import { PodScope } from './pod-scope.ts';
import { hasAddress } from './slim.ts';

type NetworkChange = Parameters<PolicyPlanner['apply']>[0][number];

const pod = (namespace: string, name: string, app: string, nodeName?: string, ip?: string, port?: string): Pod => ({
  metadata: { namespace, name, uid: name, labels: { app } },
  spec: { nodeName, containers: [{ name: 'c', ports: [{ name: port, containerPort: 80 }] }] },
  status: { podIP: ip, podIPs: ip ? [{ ip }] : [] },
});
const app = (name: string) => ({ matchLabels: { app: name } });

test.each([10, 1_000])(
  'on %d nodes, a pod is sent only to its own node and to nodes whose NetworkPolicies name it as a peer',
  (count) => {
    let sent: string[] = [];
    const scope = new PodScope((node, items) => sent.push(...[...items].map((item) => `${node} ${item}`)));
    const set = (one: Pod) => scope.setPod(itemOf('pods', one), 'a', one);
    for (let index = 0; index < count; index++) set(pod('a', `p${index}`, 'other', `n${index}`, '10.0.0.1'));
    set(pod('a', 'db', 'db', 'n1'));
    sent = [];
    set(pod('a', 'web', 'web', 'n0', '10.0.0.2'));
    expect(sent.splice(0)).toEqual(['n0 pods/a/web']);
    const spec = { podSelector: app('db'), ingress: [{ from: [{ podSelector: app('web') }] }] };
    const setPolicy = (object?: NetworkPolicy) =>
      scope.setPolicy('networkpolicies/a/db', 'a', object, () => sent.push('policy'));
    setPolicy({ metadata: { namespace: 'a', name: 'db' }, spec });
    expect(sent.splice(0)).toEqual(['n1 pods/a/web', 'policy']);
    setPolicy(undefined);
    expect(sent).toEqual(['policy', 'n1 pods/a/web']);
    expect(scope.includes('n1', 'pods/a/web')).toBe(false);
  },
);

test.each([1, 2, 3])(
  'a node builds the same policy rules from the pods in its scope as from all pods, seed %d',
  (seed) => {
    const prng = new Prng(seed);
    const pick = <T>(...choices: T[]): T => choices[Math.floor(prng.float() * choices.length)]!;
    const nodes = ['n1', 'n2', 'n3'];
    const all = new Map<Item, Pod>();
    const shared = new Map<string, NetworkChange>();
    const held = new Map(nodes.map((node) => [node, new Map<Item, Pod>()]));
    const pending: [string, Item][] = [];
    const scope = new PodScope((node, items) =>
      pending.push(...[...items].map((item): [string, Item] => [node, item])),
    );
    const peer = () =>
      pick<NetworkPolicyPeer>(
        { podSelector: app(pick('x', 'y')) },
        { namespaceSelector: app(pick('x', 'y')) },
        { namespaceSelector: {}, podSelector: app('x') },
        { ipBlock: { cidr: '10.0.0.0/8' } },
      );
    const rulesFrom = (node: string, pods: Map<Item, Pod>, withPorts: boolean) => {
      const planner = new PolicyPlanner(node);
      const changes = [...pods].map(([item, object]) => ({ resource: 'pods', key: item.slice(5), object }));
      planner.apply([...shared.values(), ...changes] as NetworkChange[]);
      const { chains, sets } = planner.plan();
      const elements = [...sets].map(([name, set]) => [name, [...set.elements].sort()] as const);
      return [new Map(chains), new Map(elements.filter(([name]) => withPorts || !name.startsWith('port-')))];
    };
    /**
     * Whether the node needs the named ports of all pods, because an egress rule's destinations are not limited by pod
     * selectors. Otherwise the `port-` sets are not compared.
     */
    const needsAllPorts = (node: string) =>
      [...shared.values()].some(({ resource, object }) => {
        const policy = resource === 'networkpolicies' && object ? compilePolicy(object) : undefined;
        const isOpen = policy?.egress?.some(({ peers, ports }) => ports && peers?.[0]?.kind !== 'pods');
        return (
          isOpen && [...all.values()].some((one) => one.spec?.nodeName === node && selects(policy!, policyPod(one)))
        );
      });

    for (let step = 0; step < 400; step++) {
      const [namespace, name, exists] = [pick('a', 'b'), pick('1', '2', '3', '4'), pick(true, true, true, false)];
      const key = `${namespace}/${name}`;
      const kind = pick('pod', 'pod', 'pod', 'policy', 'namespace');
      if (kind === 'pod') {
        const address = pick(undefined, `10.0.${step >> 8}.${step & 255}`, `10.1.${step >> 8}.${step & 255}`);
        const object = pod(namespace, name, pick('x', 'y'), pick(...nodes), address, pick('http', undefined));
        if (exists) all.set(`pods/${namespace}/${name}`, object);
        else all.delete(`pods/${namespace}/${name}`);
        scope.setPod(`pods/${namespace}/${name}`, namespace, exists ? object : undefined);
      } else if (kind === 'policy') {
        const egress = [{ to: pick([], [peer()]), ports: pick(undefined, [{ port: 'http' }]) }];
        const spec = {
          podSelector: app(pick('x', 'y')),
          ...pick<object>({ ingress: [{ from: [peer()] }] }, { egress }),
        };
        const object = exists ? { metadata: { namespace, name }, spec } : undefined;
        shared.set(key, { resource: 'networkpolicies', key, old: undefined, object });
        scope.setPolicy(`networkpolicies/${namespace}/${name}`, namespace, object, () => {});
      } else {
        const object = exists ? { metadata: { name: namespace, labels: { app: pick('x', 'y') } } } : undefined;
        shared.set(namespace, { resource: 'namespaces', key: namespace, old: undefined, object });
        scope.setNamespace(namespace, object);
      }
      for (const [node, item] of pending.splice(0))
        if (scope.includes(node, item)) held.get(node)!.set(item, all.get(item)!);
        else held.get(node)!.delete(item);
      const addressed = new Map([...all].filter(([, one]) => hasAddress(one)));
      for (const [node, pods] of held) {
        expect(pods).toEqual(new Map([...scope.podsOf(node)].map((item) => [item, all.get(item)])));
        expect(rulesFrom(node, pods, needsAllPorts(node))).toEqual(rulesFrom(node, addressed, needsAllPorts(node)));
      }
    }
  },
);
