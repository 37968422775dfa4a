/** Tests CronJobs and autoscalers, which act on real timers of up to a minute. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Cluster } from '../support/cluster.ts';
import { workload } from './workload.ts';

const cluster = new Cluster();
const kubectl = (args: string, input?: string) => cluster.kubectl(args, input);

beforeAll(() => cluster.up('--masters', '1', '--workers', '2'));
afterAll(() => cluster.destroy());

test('a CronJob creates Jobs on schedule and on manual request', async () => {
  const args = ['create', 'cronjob', 'tick', '--image=trimast.local/busybox', '--schedule=* * * * *', '--', 'true'];
  expect(await cluster.tryKubectl(args)).toMatchObject({ code: 0 });
  await kubectl('create job now --from=cronjob/tick');
  await kubectl('wait --for=condition=Complete job/now --timeout=60s');
  await kubectl('wait --for=jsonpath={.status.lastSuccessfulTime} cronjob/tick --timeout=120s');
  await kubectl('delete cronjob tick --timeout=60s');
});

test('a HorizontalPodAutoscaler adds replicas when CPU usage exceeds its target', async () => {
  const deployment = JSON.parse(workload('Deployment', 'busy', { replicas: 1 }));
  Object.assign(deployment.spec.template.spec.containers[0], {
    command: ['sh', '-c', 'while :; do :; done'],
    resources: { requests: { cpu: '10m' }, limits: { cpu: '50m' } },
  });
  await kubectl('apply -f -', JSON.stringify(deployment));
  await kubectl('autoscale deployment busy --min=1 --max=3 --cpu-percent=50');
  await kubectl('wait --for=jsonpath={.spec.replicas}=3 deploy/busy --timeout=180s');
  expect(await kubectl('get hpa busy')).toMatch(/cpu: \d+%\/50%\s+1\s+3/);
  await kubectl('delete hpa,deployment busy');
});
