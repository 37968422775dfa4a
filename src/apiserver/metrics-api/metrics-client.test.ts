import { expect, it } from 'vitest';
import type { RemoteService } from '../aggregation/remote-services.ts';
import type { UserInfo } from '../types.ts';
import { MetricsClient } from './metrics-client.ts';

const user: UserInfo = { name: 'autoscaler', groups: [] };
const own = [{ metadata: { name: 'own' } }];

/** `answers` maps each path to a status code and body. */
function clientOf(remotes: Partial<RemoteService>[], answers: Record<string, [number, unknown]> = {}) {
  const asked: string[] = [];
  const aggregator = {
    services: { list: () => remotes },
    async fetch(_: RemoteService, path: string, __: AbortSignal, as: UserInfo) {
      asked.push(`${as.name} ${path}`);
      const [status, body] = answers[path]!;
      return { status, contentType: '', body: Buffer.from(typeof body === 'string' ? body : JSON.stringify(body)) };
    },
  };
  const usage = { pods: async () => own };
  return { asked, client: new MetricsClient({ usage, aggregator: aggregator as never, user }) };
}
const remote = (group: string, version: string, available = true) => ({ group, version, available });

it('reads usage from the built-in source, or from an installed metrics server', async () => {
  expect(await clientOf([]).client.podMetrics('ns')).toBe(own);
  const path = '/apis/metrics.k8s.io/v1beta1/namespaces/ns/pods';
  const { client, asked } = clientOf([remote('metrics.k8s.io', 'v1beta1')], { [path]: [200, { items: [] }] });
  expect(await client.podMetrics('ns')).toEqual([]);
  expect(asked).toEqual([`autoscaler ${path}`]);
});

it('queries the first available version and passes on its responses and errors', async () => {
  const group = 'custom.metrics.k8s.io';
  const message = 'the server could not find the metric x';
  const { client } = clientOf([remote(group, 'v1beta2', false), remote(group, 'v1beta1')], {
    [`/apis/${group}/v1beta1/a`]: [200, { items: [1] }],
    [`/apis/${group}/v1beta1/b`]: [404, { kind: 'Status', reason: 'NotFound', message }],
    [`/apis/${group}/v1beta1/c`]: [502, 'oops'],
  });
  expect(await client.get(group, 'a')).toEqual({ items: [1] });
  await expect(client.get(group, 'b')).rejects.toMatchObject({ reason: 'NotFound', message });
  await expect(client.get(group, 'c')).rejects.toThrow(`${group} responded with status 502 and an unexpected body`);
});

it('fails without sending a request if the metrics API is not registered or not available', async () => {
  const group = 'external.metrics.k8s.io';
  await expect(clientOf([]).client.get(group, 'a')).rejects.toThrow(`no external metrics API (${group}) registered`);
  const { client, asked } = clientOf([remote(group, 'v1beta1', false)]);
  await expect(client.get(group, 'a')).rejects.toMatchObject({ reason: 'ServiceUnavailable' });
  expect(asked).toEqual([]);
});
