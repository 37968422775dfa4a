/** Tests storage version migration and ClusterTrustBundle publication with stock kubectl. */
import { expect, test } from 'vitest';
import { sharedCluster } from '../support/shared-cluster.ts';

const cluster = sharedCluster();

const name = 'gadgets.migration.example.com';
const schema = { openAPIV3Schema: { type: 'object', properties: { size: { type: 'integer' } } } };
const definition = (storage: string, ...others: string[]) =>
  JSON.stringify({
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name },
    spec: {
      group: 'migration.example.com',
      scope: 'Cluster',
      names: { plural: 'gadgets', kind: 'Gadget' },
      versions: [storage, ...others].map((one) => ({ name: one, served: true, storage: one === storage, schema })),
    },
  });

test("a CRD's old stored version can be removed only after a StorageVersionMigration", async () => {
  await cluster.kubectl('apply -f -', definition('v1'));
  await cluster.kubectl(`wait --for=condition=Established crd/${name} --timeout=30s`);
  await cluster.kubectl(
    'create -f -',
    '{ "apiVersion": "migration.example.com/v1", "kind": "Gadget", "metadata": { "name": "a" }, "size": 3 }',
  );
  await cluster.kubectl('apply -f -', definition('v2', 'v1'));
  const gadget = async () => JSON.parse(await cluster.kubectl('get --raw /apis/migration.example.com/v2/gadgets/a'));
  const before = await gadget();
  await expect(cluster.kubectl('apply -f -', definition('v2'))).rejects.toThrow('status.storedVersions');

  await cluster.kubectl(
    'create -f -',
    `apiVersion: storagemigration.k8s.io/v1
kind: StorageVersionMigration
metadata: { name: gadgets }
spec:
  resource: { group: migration.example.com, resource: gadgets }`,
  );
  await cluster.kubectl('wait --for=condition=Succeeded storageversionmigration/gadgets --timeout=60s');
  await cluster.kubectl('apply -f -', definition('v2'));
  const after = await gadget();
  expect(after.size).toBe(3);
  expect(after.metadata.resourceVersion).not.toBe(before.metadata.resourceVersion);
  await cluster.kubectl(`delete crd/${name} storageversionmigration/gadgets --timeout=60s`);
});

test("the API server's CA certificates are published as a ClusterTrustBundle", async () => {
  const rootCa = () => cluster.kubectl('get configmap kube-root-ca.crt -o jsonpath={.data.ca\\.crt}');
  await expect.poll(rootCa, { timeout: 30_000 }).toContain('BEGIN CERTIFICATE');
  const selector = '--field-selector spec.signerName=kubernetes.io/kube-apiserver-serving';
  const bundles = () => cluster.kubectl(`get clustertrustbundles ${selector} -o jsonpath={.items[*].spec.trustBundle}`);
  await expect.poll(bundles, { timeout: 90_000 }).toBe(await rootCa());
});
