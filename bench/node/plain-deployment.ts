/** The Deployment of small pods that benchmarks create, and the patch that triggers its rolling update. */
import type { Deployment } from '../../src/api/generated/types/apps-v1.ts';

export const deployments = { group: 'apps', version: 'v1', resource: 'deployments' } as const;
export const namespace = 'default';

const container = { name: 'main', image: 'busybox', resources: { requests: { cpu: '10m', memory: '16Mi' } } };

export const plainDeployment = (name: string, replicas: number): Deployment => ({
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata: { name, namespace },
  spec: {
    replicas,
    selector: { matchLabels: { app: name } },
    template: { metadata: { labels: { app: name } }, spec: { containers: [container] } },
  },
});

/** The merge patch that triggers a rolling update. */
export const rolled = { spec: { template: { metadata: { annotations: { roll: '1' } } } } };
