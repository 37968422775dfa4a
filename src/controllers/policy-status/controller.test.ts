import { afterEach, expect, test } from 'vitest';
import type { ValidatingAdmissionPolicy } from '../../api/generated/types/admissionregistration-v1.ts';
import type { TypedObject } from '../../api/types.ts';
import { customResourceDefinitions } from '../shared/custom-resources.ts';
import { harness } from '../testing/harness.ts';
import { policyStatusController } from './controller.ts';

const h = harness();
afterEach(() => h.stop());

const policies = { group: 'admissionregistration.k8s.io', version: 'v1', resource: 'validatingadmissionpolicies' };

test('a policy is type-checked against a CRD that is created after the policy', async () => {
  void policyStatusController(h.context).run();
  const resourceRules = [{ apiGroups: ['example.com'], apiVersions: ['v1'], resources: ['things'] }];
  const expressions = ['object.size > 1', "object.metadata.labels.a == 'b'", 'object.free.x', 'object.colour == 1'];
  h.client.seed(policies, {
    metadata: { name: 'p', generation: 1 },
    spec: { matchConstraints: { resourceRules }, validations: expressions.map((expression) => ({ expression })) },
  } as TypedObject);
  const typeChecking = async () => {
    await h.client.idle();
    return (await h.client.get<ValidatingAdmissionPolicy>(policies, { name: 'p' })).status?.typeChecking;
  };
  expect(await typeChecking()).toEqual({});

  const free = { type: 'object', 'x-kubernetes-preserve-unknown-fields': true, properties: { y: { type: 'string' } } };
  const openAPIV3Schema = { type: 'object', properties: { size: { type: 'integer' }, free } };
  h.client.seed(customResourceDefinitions, {
    metadata: { name: 'things.example.com' },
    spec: {
      group: 'example.com',
      names: { plural: 'things', kind: 'Thing' },
      versions: [{ name: 'v1', served: true, schema: { openAPIV3Schema } }],
    },
  } as TypedObject);
  expect((await typeChecking())?.expressionWarnings).toEqual([
    {
      fieldRef: 'spec.validations[3].expression',
      warning: expect.stringMatching(/^example.com\/v1, Kind=Thing: .*undefined field 'colour'/),
    },
  ]);
});
