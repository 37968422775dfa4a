// Creates a Deployment and waits until it is available. KUBECONFIG selects the cluster.
import { ApiError, connect, kinds } from 'trimast/client';

const [name = 'example', image = 'busybox'] = process.argv.slice(2);
const cluster = await connect({ onProblem: (message) => console.error(message) });
const { namespace } = cluster;
console.log(`masters: ${cluster.masters.join(', ')}`);

const labels = { app: name };
const containers = [{ name: 'main', image, imagePullPolicy: 'IfNotPresent', command: ['sleep', '1000'] }];
await cluster
  .create(kinds.deployments, {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name, namespace },
    spec: { replicas: 2, selector: { matchLabels: labels }, template: { metadata: { labels }, spec: { containers } } },
  })
  .catch((error) => {
    if (!(error instanceof ApiError && error.reason === 'AlreadyExists')) throw error;
  });

// The informer resumes its watch on another master if one fails, and reports no change twice.
const available = Promise.withResolvers();
const changed = ({ metadata, status = {} }) => {
  console.log(`changed at ${metadata.resourceVersion}`);
  if (status.availableReplicas === 2) available.resolve();
};
const selection = { namespace, fieldSelector: `metadata.name=${name}` };
const deployments = await cluster.informer(kinds.deployments, { ...selection, onAdd: changed, onUpdate: changed });
await available.promise;
deployments.stop();
cluster.close();
