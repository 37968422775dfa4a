/**
 * Tests the real pod network: DNS, the full connectivity matrix of NetworkPolicies, and repair after routes and rules
 * are deleted.
 */
import { execFile } from 'node:child_process';
import { resolve } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Event, Pod } from '../../src/api/generated/types/core-v1.ts';
import { Cluster, waitFor } from '../support/cluster.ts';

const run = promisify(execFile);
const cluster = new Cluster();

/** The test pods. Each has a named port, `http`, whose number differs between the web pods and the client pods. */
const people = [
  { namespace: 'red', name: 'web', node: 'worker-1', http: 8080, role: 'web' },
  { namespace: 'red', name: 'client', node: 'worker-2', http: 8081, role: 'client' },
  { namespace: 'blue', name: 'web', node: 'worker-2', http: 8080, role: 'web' },
  { namespace: 'blue', name: 'client', node: 'worker-1', http: 8081, role: 'client' },
] as const;
type Person = (typeof people)[number];
const ports = [8080, 8081, 9090, 9091] as const;
/** Every allowed connection must succeed at least once within this time. */
const answersMs = 60_000;
/** The UDP and SCTP ports, which a program from the host serves. */
const datagramPorts = [8080, 8081] as const;
type Protocol = 'tcp' | 'udp' | 'sctp';

const podText = ({ namespace, name, node, http, role }: Person) => `
apiVersion: v1
kind: Pod
metadata: { name: ${name}, namespace: ${namespace}, labels: { role: ${role} } }
spec:
  nodeName: ${node}
  hostname: ${name}
  subdomain: peers
  terminationGracePeriodSeconds: 1
  containers:
  - name: main
    image: trimast.local/busybox
    command: [sh, -c, 'perl /support/datagrams.pl serve ${datagramPorts.join(' ')} & mkdir /www; hostname > /www/name; for port in ${ports.slice(0, 3).join(' ')}; do httpd -p $port -h /www; done; exec httpd -f -p ${ports[3]} -h /www']
    ports: [{ name: http, containerPort: ${http} }]
    readinessProbe: { httpGet: { path: /name, port: http }, periodSeconds: 1 }
    volumeMounts:
    - { name: usr, mountPath: /usr, readOnly: true }
    - { name: lib, mountPath: /lib, readOnly: true }
    - { name: lib64, mountPath: /lib64, readOnly: true }
    - { name: support, mountPath: /support, readOnly: true }
  volumes:
  - { name: usr, hostPath: { path: /usr } }
  - { name: lib, hostPath: { path: /usr/lib } }
  - { name: lib64, hostPath: { path: /usr/lib64 } }
  - { name: support, hostPath: { path: ${resolve(import.meta.dirname, '../support')} } }
`;

const namespaces = ['red', 'blue'].map(
  (name) => `
apiVersion: v1
kind: Namespace
metadata: { name: ${name}, labels: { team: ${name} } }
---
apiVersion: v1
kind: Service
metadata: { name: peers, namespace: ${name} }
spec: { clusterIP: None, ports: [{ name: http, port: 80, targetPort: http }] }
---
apiVersion: v1
kind: Service
metadata: { name: alias, namespace: ${name} }
spec: { type: ExternalName, externalName: web.peers.red.svc.cluster.local }
`,
);

const policies = `
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: deny, namespace: red }
spec: { podSelector: {}, policyTypes: [Ingress] }
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: web-by-name-from-blue-clients, namespace: red }
spec:
  podSelector: { matchLabels: { role: web } }
  ingress:
  - from: [{ namespaceSelector: { matchLabels: { team: blue } }, podSelector: { matchLabels: { role: client } } }]
    ports: [{ port: http }, { port: 8081, endPort: 8090, protocol: SCTP }]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: range-within-red, namespace: red }
spec:
  podSelector: {}
  ingress:
  - from: [{ podSelector: {} }]
    ports: [{ port: 9090, endPort: 9999 }, { port: 8080, protocol: UDP }]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: clients-out, namespace: blue }
spec:
  podSelector: { matchLabels: { role: client } }
  policyTypes: [Egress]
  egress:
  - to: [{ namespaceSelector: { matchLabels: { team: red } } }]
    ports: [{ port: 8080 }, { port: 9090 }, { port: 8081, protocol: SCTP }]
  - to: [{ namespaceSelector: {}, podSelector: { matchLabels: { k8s-app: kube-dns } } }]
    ports: [{ port: 53, protocol: UDP }]
`;

/** Whether the policies above allow the connection. Computed independently of Trimast's policy code. */
function isAllowed(from: Person, to: Person, port: number, protocol: Protocol): boolean {
  if (from === to) return true;
  const isClientOfBlue = from.namespace === 'blue' && from.role === 'client';
  const out = { tcp: [8080, 9090], udp: [], sctp: [8081] }[protocol] as readonly number[];
  const leaves = !isClientOfBlue || (to.namespace === 'red' && out.includes(port));
  if (to.namespace === 'blue') return leaves;
  const forWeb = { tcp: to.http, udp: undefined, sctp: 8081 }[protocol];
  const asWeb = to.role === 'web' && isClientOfBlue && port === forWeb;
  const withinRed = { tcp: port >= 9090, udp: port === 8080, sctp: false }[protocol];
  return leaves && (asWeb || (from.namespace === 'red' && withinRed));
}

const addresses = new Map<string, string>();
const nameOf = ({ namespace, name }: Person) => `${namespace}/${name}`;
const inPod = ({ namespace, name }: Person, script: string) =>
  cluster.tryKubectl(['exec', '-n', namespace, name, '--', 'sh', '-c', script]);

/** Returns a shell command that fails unless it gets an HTTP 200 response. */
const request = (address: string, port: number) =>
  `printf 'GET /name HTTP/1.0\\r\\n\\r\\n' | nc -w 2 ${address} ${port} 2>/dev/null | grep -q 200`;

const cells = people.flatMap((from) =>
  people.flatMap((to) => [
    ...ports.map((port) => ({ from, to, port, protocol: 'tcp' as Protocol })),
    ...datagramPorts.flatMap((port) => (['udp', 'sctp'] as const).map((protocol) => ({ from, to, port, protocol }))),
  ]),
);
type Cell = (typeof cells)[number];
const cellText = ({ from, to, port, protocol }: Cell, answers: boolean) =>
  `${nameOf(from)} > ${nameOf(to)} ${protocol} ${port} ${answers ? 'yes' : 'no'}`;

/**
 * Probes the test ports of every pod from every pod, over TCP, UDP and SCTP. Returns one line per cell of the matrix.
 */
async function probeAll(): Promise<string[]> {
  const lines = await Promise.all(
    people.map(async (from) => {
      const own = cells.filter((cell) => cell.from === from);
      const at = ({ to, port }: Cell) => `${addresses.get(nameOf(to))}:${port}`;
      const requests = own
        .filter(({ protocol }) => protocol === 'tcp')
        .map((cell) => `(${request(addresses.get(nameOf(cell.to))!, cell.port)} && echo tcp ${at(cell)}) &`);
      const datagrams = own.filter(({ protocol }) => protocol === 'udp').map(at);
      const script = [...requests, `perl /support/datagrams.pl ask ${datagrams.join(' ')}`, 'wait'];
      const answered = (await inPod(from, script.join('\n'))).stdout.split('\n');
      return own.map((cell) => cellText(cell, answered.includes(`${cell.protocol} ${at(cell)}`)));
    }),
  );
  return lines.flat().sort();
}

const table = (allowed: typeof isAllowed) =>
  cells.map((cell) => cellText(cell, allowed(cell.from, cell.to, cell.port, cell.protocol))).sort();

/**
 * Checks the connectivity matrix. A denied connection must never succeed. An allowed one must succeed in at least one
 * attempt, because single probes time out on a busy machine.
 */
async function expectCells(expected: readonly string[]): Promise<void> {
  const missing = new Set(expected.filter((line) => line.endsWith('yes')));
  const isDone = async () => {
    const answered = (await probeAll()).filter((line) => line.endsWith('yes'));
    expect(answered.filter((line) => !expected.includes(line))).toEqual([]);
    for (const line of answered) missing.delete(line);
    return missing.size === 0;
  };
  for (const endMs = Date.now() + answersMs; !(await isDone()) && Date.now() < endMs; );
  expect([...missing]).toEqual([]);
}

async function onNode(node: string, command: string, ...args: string[]): Promise<string> {
  const { stdout } = await run('ip', ['netns', 'exec', await namespaceOf(node), command, ...args]);
  return stdout;
}
async function namespaceOf(node: string): Promise<string> {
  const members = await cluster.members();
  const pid = members.find((member) => member.name === node)?.pid;
  const { stdout } = await run('ip', ['netns', 'identify', String(pid)]);
  return stdout.trim();
}

beforeAll(async () => {
  await cluster.up('--masters', '1', '--workers', '2');
  await cluster.kubectl('apply -f -', namespaces.join('---'));
  await waitFor('service accounts', async () => {
    const found = await Promise.all(
      ['red', 'blue'].map((name) => cluster.tryKubectl(['get', 'sa', 'default', '-n', name])),
    );
    return found.every(({ code }) => code === 0);
  });
  await cluster.kubectl('apply -f -', people.map(podText).join('---'));
  for (const { namespace, name } of people)
    await cluster.kubectl(`wait -n ${namespace} --for=condition=Ready pod/${name} --timeout=90s`);
  for (const person of people) {
    const pod = await cluster.json<Pod>(`get pod -n ${person.namespace} ${person.name}`);
    addresses.set(nameOf(person), pod.status!.podIP!);
  }
});

afterAll(async () => {
  await cluster.destroy();
});

test('without policies, every pod reaches every pod, on the same node and across nodes', async () => {
  await expectCells(table(() => true));
});

test('policies allow exactly the expected connections, and readiness probes keep working', async () => {
  await cluster.kubectl('apply -f -', policies);
  const expected = table(isAllowed);
  expect(expected).toHaveLength(128);
  for (const protocol of ['tcp', 'udp', 'sctp'])
    for (const [answer, least] of [
      ['yes', 8],
      ['no', 8],
    ] as const)
      expect(expected.filter((line) => line.includes(` ${protocol} `) && line.endsWith(answer)).length).toBeGreaterThan(
        least,
      );
  await waitFor('the policies in force', async () => (await probeAll()).join() === expected.join(), 30_000).catch(
    () => {},
  );
  await expectCells(expected);
  const { items } = await cluster.json<{ items: Pod[] }>('get pods -A');
  const ready = items.filter((pod) =>
    pod.status?.conditions?.some(({ type, status }) => type === 'Ready' && status === 'True'),
  );
  expect(ready).toHaveLength(people.length);
});

test('a policy applies before the first packet of a new pod', async () => {
  const target = addresses.get('red/web')!;
  const probes = Array.from(
    { length: 5 },
    (_, n) => `
apiVersion: v1
kind: Pod
metadata: { name: early-${n}, namespace: blue, labels: { role: client } }
spec:
  restartPolicy: Never
  terminationGracePeriodSeconds: 0
  containers:
  - name: main
    image: trimast.local/busybox
    command: [sh, -c, ${JSON.stringify(`${request(target, 9091)} && echo leaked || echo blocked`)}]
`,
  );
  await cluster.kubectl('apply -f -', probes.join('---'));
  const said = await Promise.all(
    probes.map((_, n) =>
      waitFor(
        `early-${n} has ended`,
        async () => {
          const { stdout } = await cluster.tryKubectl(['logs', '-n', 'blue', `early-${n}`]);
          return stdout.trim() || undefined;
        },
        60_000,
      ),
    ),
  );
  expect(said).toEqual(probes.map(() => 'blocked'));
});

test('DNS resolves Service names and pod address names, and returns NXDOMAIN for a missing name, under a policy that allows only DNS', async () => {
  const [, , , client] = people;
  const lookUp = async (name: string) =>
    (await inPod(client, `nslookup -type=a ${name} 2>&1 | sed -n '/^Name/,$p'`)).stdout;
  expect(await lookUp('kubernetes.default.svc.cluster.local')).toContain('10.96.0.1');
  expect(await lookUp('kube-dns.kube-system.svc.cluster.local')).toContain('10.96.0.10');
  expect((await inPod(client, 'cat /etc/resolv.conf')).stdout).toBe(
    'search blue.svc.cluster.local svc.cluster.local cluster.local\nnameserver 10.96.0.10\noptions ndots:5\n',
  );
  expect((await inPod(client, 'nslookup nothing.blue.svc.cluster.local')).stdout).toContain('NXDOMAIN');
  const reverse = addresses.get('blue/web')!.split('.').join('-');
  expect(await lookUp(`${reverse}.blue.pod.cluster.local`)).toContain(addresses.get('blue/web')!);
});

test('DNS resolves a new ExternalName Service, and lookups with one retry keep succeeding during an agent restart', async () => {
  const [, , , client] = people;
  await cluster.kubectl(
    'apply -f -',
    'apiVersion: v1\nkind: Service\nmetadata: { name: later, namespace: blue }\nspec: { type: ExternalName, externalName: kubernetes.default.svc.cluster.local }\n',
  );
  await waitFor('the new name', async () =>
    (await inPod(client, 'nslookup -type=cname later.blue.svc.cluster.local')).stdout.includes('kubernetes.default'),
  );
  await waitFor('another node to be there for the questions', async () =>
    (await onNode('worker-1', 'ip', 'route', 'show', '10.96.0.10', 'proto', '84')).includes(' via '),
  );
  await inPod(
    client,
    '(look() { nslookup -type=a kubernetes.default.svc.cluster.local >/dev/null; }; failed=0; for n in $(seq 1 40); do look || look || failed=$((failed+1)); sleep 0.1; done; echo failed=$failed > /failed) >/dev/null 2>&1 &',
  );
  await cluster.must('restart', 'worker-1');
  const failed = () => inPod(client, 'cat /failed');
  await waitFor('all questions', async () => (await failed()).code === 0, 60_000);
  expect((await failed()).stdout.trim()).toBe('failed=0');
});

test('deleted routes, rules and addresses are restored', async () => {
  await onNode('worker-1', 'ip', 'route', 'flush', 'proto', '84');
  await onNode('worker-1', 'nft', 'delete', 'table', 'inet', 'trimast-policy');
  await onNode('worker-1', 'nft', 'flush', 'table', 'inet', 'trimast-masquerade');
  await onNode('worker-1', 'ip', 'address', 'del', '10.96.0.10/32', 'dev', 'lo');
  await waitFor('everything back', async () => {
    const [routes, rules, links] = await Promise.all([
      onNode('worker-1', 'ip', 'route', 'show', 'proto', '84'),
      onNode('worker-1', 'nft', 'list', 'ruleset'),
      onNode('worker-1', 'ip', 'address', 'show', 'dev', 'lo'),
    ]);
    return (
      routes.includes(' via ') &&
      rules.includes('forward-ingress') &&
      rules.includes('masquerade fully-random') &&
      links.includes('10.96.0.10/32')
    );
  });
  await expectCells(table(isAllowed));
  await waitFor('an event', async () => {
    const { items } = await cluster.json<{ items: Event[] }>('get events -n default');
    return items.some(
      ({ reason, involvedObject }) => reason === 'NetworkRepaired' && involvedObject.name === 'worker-1',
    );
  });
});
