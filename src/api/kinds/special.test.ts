import { expect, test } from 'vitest';
import type { KubernetesObject } from '../types.ts';
import { context, create, findings, kind, update } from './testing/harness.ts';

test('a HorizontalPodAutoscaler converts between autoscaling/v1 and v2 without loss', () => {
  const { stored } = kind('autoscaling/v1 HorizontalPodAutoscaler');
  const v1 = {
    apiVersion: 'autoscaling/v1',
    kind: 'HorizontalPodAutoscaler',
    metadata: { name: 'a', annotations: { own: 'kept' } },
    spec: { scaleTargetRef: { kind: 'Deployment', name: 'web' }, maxReplicas: 3, targetCPUUtilizationPercentage: 70 },
    status: { currentReplicas: 1, desiredReplicas: 2 },
  };
  const v2 = stored!.toStored(v1 as KubernetesObject) as { spec: { metrics: object[]; behavior?: object } };
  expect(v2.spec.metrics).toEqual([
    { type: 'Resource', resource: { name: 'cpu', target: { type: 'Utilization', averageUtilization: 70 } } },
  ]);
  expect(stored!.fromStored(v2 as KubernetesObject)).toEqual(v1);

  const memory = { name: 'memory', target: { type: 'AverageValue', averageValue: '1Gi' } };
  v2.spec.metrics.push({ type: 'Resource', resource: memory });
  v2.spec.behavior = { scaleDown: { stabilizationWindowSeconds: 5 } };
  const shown = stored!.fromStored(v2 as KubernetesObject);
  expect(shown.metadata?.annotations).toMatchObject({
    own: 'kept',
    'autoscaling.alpha.kubernetes.io/metrics':
      '[{"type":"Resource","resource":{"name":"memory","targetAverageValue":"1Gi"}}]',
  });
  const back = stored!.toStored(shown) as typeof v2;
  expect(back.spec.behavior).toEqual(v2.spec.behavior);
  expect(back.spec.metrics).toHaveLength(2);
  expect(back.spec.metrics).toEqual(expect.arrayContaining(v2.spec.metrics));
});

test('on a CertificateSigningRequest, an approval update cannot set the certificate or withdraw the approval, and a status update cannot change the approval', () => {
  const { strategy } = kind('CertificateSigningRequest');
  const old = create('CertificateSigningRequest', {
    metadata: { name: 'a' },
    spec: { signerName: 'a.b/c', request: '' },
  });
  const approval = strategy.subresources!.approval!;
  const approved = structuredClone(old);
  approved.spec = { signerName: 'other/one' };
  approved.status = { certificate: 'eA==', conditions: [{ type: 'Approved', status: 'True', reason: 'r' }] };
  approval.prepareForUpdate(approved, old, context);
  expect(approval.validateUpdate(approved, old)).toEqual([]);
  expect(approved).toMatchObject({
    spec: { signerName: 'a.b/c' },
    status: { conditions: [{ type: 'Approved', lastUpdateTime: '2026-01-02T00:00:00Z' }] },
  });
  expect(approved.status).not.toHaveProperty('certificate');

  const signed = structuredClone(approved);
  signed.status = { conditions: [{ type: 'Denied', status: 'True' }] };
  strategy.prepareForStatusUpdate!(signed, approved, context);
  expect(signed.status).toMatchObject({ conditions: [{ type: 'Approved' }] });

  const undecided = structuredClone(approved);
  undecided.status = {};
  approval.prepareForUpdate(undecided, approved, context);
  expect(approval.validateUpdate(undecided, approved).map(({ reason }) => reason)).toEqual(['FieldValueForbidden']);
});

test("rejects invalid transitions of a Job's status", () => {
  const { strategy } = kind('Job');
  const template = { spec: { restartPolicy: 'Never', containers: [{ name: 'a', image: 'b' }] } };
  const job = create('Job', { metadata: { name: 'a', uid: 'u' }, spec: { template } });
  const withStatus = (status: object) => ({ ...structuredClone(job), status });
  const refused = (status: object, before: object = {}) =>
    strategy.validateStatusUpdate!(withStatus(status), withStatus(before)).map(({ field }) => field);
  const conditions = (...types: string[]) => types.map((type) => ({ type, status: 'True' }));
  const times = { startTime: '2026-01-01T00:00:00Z', completionTime: '2026-01-01T00:01:00Z' };
  expect(refused({ ...times, succeeded: 1, conditions: conditions('SuccessCriteriaMet', 'Complete') })).toEqual([]);
  expect(refused({ conditions: conditions('Complete') })).toEqual([
    'status.conditions',
    'status.startTime',
    'status.completionTime',
  ]);
  expect(refused({ failed: 1 }, { failed: 2 })).toEqual(['status.failed']);
  expect(refused({}, { conditions: conditions('FailureTarget') })).toEqual(['status.conditions']);
  expect(refused({ active: 1, ready: 2 })).toEqual(['status.ready']);
});

test('an autoscaler may have minReplicas 0 only with an Object or External metric', () => {
  const scaleTargetRef = { apiVersion: 'apps/v1', kind: 'Deployment', name: 'web' };
  const of = (minReplicas: number, metrics: object[]) =>
    findings('autoscaling/v2 HorizontalPodAutoscaler', {
      metadata: { name: 'a' },
      spec: { scaleTargetRef, minReplicas, maxReplicas: 3, metrics },
    });
  const external = { type: 'External', external: { metric: { name: 'queue' }, target: { type: 'Value', value: '1' } } };
  expect(of(0, [external])).toEqual([]);
  expect(of(0, [])).toEqual([
    'spec.metrics: Forbidden: must specify at least one Object or External metric to support scaling to zero replicas',
  ]);
  expect(of(-1, [external])).toEqual(['spec.minReplicas: Invalid value: -1: must be greater than or equal to 0']);
});

test("a spec change increments an autoscaler's generation, and a label change does not give a generation to one stored without it", () => {
  const name = 'autoscaling/v2 HorizontalPodAutoscaler';
  const autoscaler = { spec: { scaleTargetRef: { kind: 'Deployment', name: 'web' }, maxReplicas: 3 } };
  const scaled = update(name, autoscaler, ({ spec }) => Object.assign(spec as object, { maxReplicas: 4 }));
  expect(scaled.object.metadata?.generation).toBe(2);
  const stored = { ...create(name, autoscaler), metadata: {} };
  const labelled = { ...stored, metadata: { labels: { a: 'b' } } };
  kind(name).strategy.prepareForUpdate!(labelled, stored, context);
  expect(labelled.metadata).toEqual({ labels: { a: 'b' } });
});

test('an Ingress may refer to a Service whose name starts with a digit', () => {
  expect(findings('Ingress', { spec: { defaultBackend: { service: { name: '1st', port: { number: 80 } } } } })).toEqual(
    [],
  );
});
