import { describe, expect, test } from 'vitest';
import { chooseVersions } from '../inventory.ts';
import { crdType, marks } from '../model.ts';
import { controlledBy, copiedEarlier, copyOf, findingsOf, idsOf, item, plan, resourceOf } from '../testing/clusters.ts';
import { stages } from './plan.ts';
import { renderReport } from './report.ts';

const template = { spec: { containers: [] } };
const deployment = (id: string, replicas = 1, spec: object = {}) =>
  item(`deployments.apps/${id}`, { spec: { replicas, template: { spec: { containers: [], ...spec } } } });
const fromAddon = (name: string) => ({
  annotations: {
    'objectset.rio.cattle.io/owner-gvk': 'k3s.cattle.io/v1, Kind=Addon',
    'objectset.rio.cattle.io/owner-name': name,
  },
});
const widgets = item(`${crdType}/widgets.example.test`, { spec: { versions: [{ name: 'v1', served: true }] } });

describe('selection', () => {
  test("k3s' own objects are skipped silently, and a user's manifests and charts are copied", () => {
    const result = plan([
      item('clusterroles.rbac.authorization.k8s.io/local-path-provisioner-role', {
        metadata: fromAddon('local-storage'),
      }),
      item('helmcharts.helm.cattle.io/kube-system/traefik', { metadata: fromAddon('traefik') }),
      item('secrets/kube-system/sh.helm.release.v1.traefik.v1', {
        metadata: { labels: { owner: 'helm', name: 'traefik' } },
      }),
      item('secrets/kube-system/old-1.node-password.k3s'),
      item('addons.k3s.cattle.io/kube-system/coredns'),
      item('configmaps/shop/kube-root-ca.crt'),
      item('services/default/kubernetes'),
      item('configmaps/shop/mine', { metadata: fromAddon('mine') }),
      item('helmcharts.helm.cattle.io/kube-system/grafana', {
        metadata: { finalizers: ['wrangler.cattle.io/on-helm-chart-remove'] },
      }),
    ]);
    expect(idsOf(result)).toEqual(['configmaps/shop/mine', 'helmcharts.helm.cattle.io/kube-system/grafana']);
    expect(result.copies[1]!.object.metadata?.finalizers).toEqual([]);
    expect(result.findings).toEqual([]);
  });

  test('other objects in system namespaces are reported, and copied with --include', () => {
    const items = [item('secrets/kube-system/sealed-secrets-key1')];
    expect(findingsOf(plan(items))).toMatch(/--include: secrets\/kube-system\/sealed-secrets-key1/);
    expect(idsOf(plan(items, { include: ['*sealed-secrets*'] }))).toEqual([items[0]!.id]);
  });

  test('excluding a namespace excludes its contents, but not a namespace whose name starts the same', () => {
    const items = ['namespaces/a', 'namespaces/ab', 'secrets/a/x', 'secrets/ab/x'].map((id) => item(id));
    expect(idsOf(plan(items, { exclude: ['namespaces/a'] }))).toEqual(['namespaces/ab', 'secrets/ab/x']);
    expect(idsOf(plan(items, { namespaces: ['a'] }))).toEqual(['namespaces/a', 'secrets/a/x']);
  });

  test.each([
    { exclude: ['secret'] },
    { exclude: [''] },
    { namespaces: ['shpo'] },
    { nodes: new Map([['a', 'b']]) },
    { storageClasses: new Map([['a', 'local']]) },
  ])('an option that matches nothing is a blocker: %o', (scene) =>
    expect(findingsOf(plan([item('secrets/shop/a')], scene))).toMatch(/^blocker: --/),
  );

  test('a kind that cannot be listed blocks the migration until it is excluded', () => {
    const scene = { unreadable: new Map([['secrets', 'forbidden']]) };
    expect(findingsOf(plan([item('secrets/shop/a')], scene))).toMatch(
      /^blocker: Cannot list secrets in the source: forbidden/,
    );
    expect(plan([item('secrets/shop/a')], { ...scene, exclude: ['secrets'] }).findings).toEqual([]);
  });

  test('a kind that the target lacks is reported in one finding, and is copied if its CRD is copied too', () => {
    const items = Array.from({ length: 20 }, (_, index) => item(`widgets.example.test/shop/w${index}`));
    const scene = { lacking: ['widgets.example.test'] };
    expect(renderReport(plan(items, scene)).match(/lacks the kind|and 12 more/g)).toEqual([
      'lacks the kind',
      'and 12 more',
    ]);
    expect(plan([widgets, ...items], scene).copies).toHaveLength(21);
  });

  test('the finding for a missing kind names the add-on that provides it', () => {
    const result = plan([item('middlewares.traefik.io/shop/auth')], { lacking: ['middlewares.traefik.io'] });
    expect(findingsOf(result)).toContain('Run "trimast addon enable ingress"');
  });

  test("the target's own objects are kept, and a Helm release of the same name in the target is a blocker", () => {
    const release = (revision: number) =>
      item(`secrets/shop/web.v${revision}`, { metadata: { labels: { owner: 'helm', name: 'web' } } });
    const target = [item('configmaps/shop/a', { data: { a: '2' } }), release(1)];
    const result = plan([item('configmaps/shop/a', { data: { a: '1' } }), release(2)], { target });
    expect(idsOf(result)).not.toContain('configmaps/shop/a');
    expect(findingsOf(result)).toMatch(/keeps them: configmaps\/shop\/a/);
    expect(findingsOf(result)).toMatch(/blocker: The target has other Helm releases.*shop\/web/);
  });

  test('a custom resource is read in its storage version, unless the other cluster serves only a different version', () => {
    const versions = ['v2', 'v1'].map((version) => resourceOf('widgets.example.test', version));
    const crd = item(`${crdType}/widgets.example.test`, { spec: { versions: [{ name: 'v1', storage: true }] } });
    expect(chooseVersions(versions, [], [crd])).toMatchObject([{ version: 'v1' }]);
    expect(chooseVersions(versions, versions.slice(0, 1), [crd])).toMatchObject([{ version: 'v2' }]);
  });
});

describe('workloads', () => {
  test('a workload that was scaled to zero since an earlier run gets its replicas back', () => {
    const { record } = plan([deployment('shop/web', 3)]);
    const stopped = [deployment('shop/web', 0)];
    expect(plan(stopped, { record: plan(stopped, { record }).record }).copies[0]!.object.spec).toMatchObject({
      replicas: 3,
    });
    expect(findingsOf(plan(stopped))).toContain('will have none in the target');
  });

  test("a Deployment's ReplicaSets are copied with zero replicas, and not at all if the target has its own Deployment of that name", () => {
    const set = item('replicasets.apps/shop/web-1', {
      metadata: controlledBy('deployments.apps/shop/web'),
      spec: { replicas: 2, template },
    });
    const items = [deployment('shop/web'), set, item('pods/shop/web-1-a', { metadata: controlledBy(set.id) })];
    expect(idsOf(plan(items))).toEqual(['deployments.apps/shop/web', set.id]);
    expect(copyOf(plan(items), set.id).object.spec).toMatchObject({ replicas: 0 });
    expect(idsOf(plan(items, { target: [deployment('shop/web')] }))).toEqual([]);
  });

  test('an unfinished Job is copied suspended, and a pod that runs to completion is not copied', () => {
    const pod = item('pods/shop/script', { spec: { containers: [], restartPolicy: 'Never' } });
    const result = plan([item('jobs.batch/shop/import', { spec: { template }, status: { active: 1 } }), pod]);
    expect(result.copies).toMatchObject([{ object: { spec: { suspend: true } } }]);
    expect(result.copies[0]!.resume).toBeFalsy();
    expect(findingsOf(result)).toMatch(/would run again: pods\/shop\/script\n.*run twice: jobs.batch\/shop\/import/);
  });

  test('a CronJob is resumed in the target only after it has been suspended in the source', () => {
    const cronJob = (suspend: boolean, metadata = {}) =>
      item('cronjobs.batch/shop/mail', { metadata, spec: { suspend, jobTemplate: { spec: { template } } } });
    const first = plan([cronJob(false)]);
    expect(first.copies).toMatchObject([
      { resume: false, object: { spec: { suspend: true }, metadata: { annotations: { [marks.held]: 'true' } } } },
    ]);
    expect(plan([cronJob(true)], { record: first.record }).copies).toMatchObject([{ resume: true }]);
    expect(plan([cronJob(true)]).copies).toMatchObject([{ resume: false }]);
    expect(findingsOf(plan([cronJob(false)], { target: [cronJob(false, copiedEarlier())] }))).toContain(
      'active in BOTH',
    );
  });

  test('a selector for a source node is reported unless the node is mapped to a target node', () => {
    const items = [deployment('shop/web', 1, { nodeSelector: { 'kubernetes.io/hostname': 'old-1' } })];
    expect(findingsOf(plan(items))).toContain('No node of the target matches');
    expect(findingsOf(plan(items, { nodes: new Map([['old-1', 'new-2']]) }))).not.toContain('No node');
  });
});

test('webhooks are created after their servers and before other workloads, and never without their Service', () => {
  const hook = item('mutatingwebhookconfigurations.admissionregistration.k8s.io/mesh', {
    webhooks: [{ clientConfig: { service: { namespace: 'mesh', name: 'injector' } } }],
  });
  const items = [deployment('shop/web'), hook, deployment('mesh/injector')];
  const { copies } = plan([...items, item('services/mesh/injector', { spec: {} })]);
  const order = copies
    .toSorted((a, b) => stages.indexOf(a.stage) - stages.indexOf(b.stage))
    .map(({ item }) => item.name);
  expect(order).toEqual(['injector', 'injector', 'mesh', 'web']);
  expect(idsOf(plan(items))).not.toContain(hook.id);
});

test('a Service keeps the address and ports that are free in the target', () => {
  const service = (name: string, address: string, nodePort: number) =>
    item(`services/shop/${name}`, { spec: { clusterIP: address, clusterIPs: [address], ports: [{ nodePort }] } });
  const items = [service('a', '10.96.0.7', 30001), service('b', '10.43.0.7', 30002), service('c', '10.96.0.8', 30003)];
  expect(
    plan(items, { target: [service('other', '10.96.0.8', 30001)] }).copies.map(({ object }) => object.spec),
  ).toEqual([
    { clusterIP: '10.96.0.7', clusterIPs: ['10.96.0.7'], ports: [{}] },
    { ports: [{ nodePort: 30002 }] },
    { ports: [{ nodePort: 30003 }] },
  ]);
});

test("observedGeneration in a custom resource's status is renumbered to match the copy's generation", () => {
  const status = { observedGeneration: 7, conditions: [{ observedGeneration: 6 }] };
  const widget = item('widgets.example.test/shop/a', { metadata: { generation: 7 }, status });
  expect(copyOf(plan([widgets, widget]), widget.id).status).toEqual({
    observedGeneration: 1,
    conditions: [{ observedGeneration: 0 }],
  });
});
