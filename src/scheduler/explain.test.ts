import { expect, test } from 'vitest';
import type { Node, Pod } from '../api/generated/types/core-v1.ts';
import { readConfiguration } from './configuration/read.ts';
import { explainPod } from './explain.ts';

const node = (name: string, cpu: string, spec: Node['spec'] = {}): Node => ({
  metadata: { name, labels: { 'kubernetes.io/hostname': name } },
  spec,
  status: { allocatable: { cpu, memory: '4Gi', pods: '110' } },
});
const pod = (name: string, cpu: string, nodeName?: string): Pod => ({
  metadata: { namespace: 'shop', name },
  spec: { containers: [{ name: 'c', resources: { requests: { cpu } } }], nodeName },
});
const nodes = [node('small', '1'), node('large', '4'), node('busy', '4'), node('away', '4', { unschedulable: true })];

test("lists feasible nodes best first with each plugin's score, and rejected nodes with the plugin and reason", () => {
  const explanation = explainPod(pod('web', '2'), { nodes, pods: [pod('db', '1', 'busy')], namespaces: [] });
  expect(explanation.summary).toBe('shop/web waits. 2/4 nodes are available.');
  expect(explanation.nodes.map(({ name }) => name)).toEqual(['large', 'busy', 'away', 'small']);
  const [best, , cordoned, small] = explanation.nodes;
  const scores = best && 'scores' in best ? best.scores : {};
  expect(Object.keys(scores)).toContain('NodeResourcesFit');
  expect(best).toMatchObject({ score: Object.values(scores).reduce((sum, score) => sum + score, 0) });
  expect(cordoned).toEqual({ name: 'away', refusedBy: 'NodeUnschedulable', reasons: ['node(s) were unschedulable'] });
  expect(small).toEqual({ name: 'small', refusedBy: 'NodeResourcesFit', reasons: ['Insufficient cpu'] });
});

test("a bound pod's own requests do not count against its node", () => {
  const there = pod('web', '4', 'large');
  const explanation = explainPod(there, { nodes: [node('large', '4')], pods: [there], namespaces: [] });
  expect(explanation.summary).toBe('shop/web is on large. If it were decided now: 1/1 nodes are available.');
});

test("uses the cluster's configuration for the scheduler profile that the pod names", () => {
  const text = `
apiVersion: kubescheduler.config.k8s.io/v1
kind: KubeSchedulerConfiguration
profiles:
- schedulerName: default-scheduler
- schedulerName: lenient
  plugins: { filter: { disabled: [{ name: NodeUnschedulable }] }, score: { disabled: [{ name: ImageLocality }] } }`;
  const rules = readConfiguration(text, 'scheduler.yaml', () => undefined);
  const explain = (schedulerName: string) => {
    const asking = pod('web', '2');
    asking.spec!.schedulerName = schedulerName;
    return explainPod(asking, { nodes, pods: [], namespaces: [] }, rules);
  };
  const lenient = explain('lenient');
  expect(lenient.summary).toBe('shop/web waits. 3/4 nodes are available.');
  expect(lenient.nodes[0]).toMatchObject({ scores: expect.not.objectContaining({ ImageLocality: expect.anything() }) });
  expect(explain('default-scheduler').summary).toBe('shop/web waits. 2/4 nodes are available.');
  expect(explain('volcano').summary).toBe(
    'shop/web waits for the scheduler "volcano"; this is what ours would say. 2/4 nodes are available.',
  );
});

test('names the scheduling gates of a gated pod', () => {
  const gated = pod('web', '1');
  gated.spec!.schedulingGates = [{ name: 'example.com/quota' }];
  expect(explainPod(gated, { nodes, pods: [], namespaces: [] }).summary).toContain(
    'It is not tried: waiting for scheduling gates: [example.com/quota].',
  );
});
