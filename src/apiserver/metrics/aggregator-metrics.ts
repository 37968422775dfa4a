/** The availability of APIServices, under kube-aggregator's metric names. */
import { metrics } from '../../lib/metrics/registry.ts';
import type { RemoteServices } from '../aggregation/remote-services.ts';

const losses = metrics.counter({
  name: 'aggregator_unavailable_apiservice_total',
  help: 'Times that an APIService became unavailable, or that the reason for its unavailability changed.',
  labels: ['name', 'reason'],
});

export function apiServiceLost(name: string, reason: string): void {
  losses.with(name, reason).add();
}

export function observeApiServices(services: RemoteServices): void {
  const described = { name: 'aggregator_unavailable_apiservice', help: 'Whether an APIService is unavailable.' };
  metrics.sampled({ ...described, labels: ['name'], type: 'gauge' }, () =>
    [...services.availability()].map(({ name, available }) => [[name], available ? 0 : 1] as const),
  );
}
