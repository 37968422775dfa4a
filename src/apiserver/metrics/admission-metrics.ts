/** The duration of each admission plugin, under Kubernetes' metric name. */
import { metrics } from '../../lib/metrics/registry.ts';

const durations = metrics.histogram({
  name: 'apiserver_admission_controller_admission_duration_seconds',
  help: 'Time that one admission plugin takes for one request.',
  labels: ['name', 'operation', 'rejected', 'type'],
  buckets: [0.005, 0.025, 0.1, 0.5, 1, 2.5],
});

export function admissionDurations(name: string, operation: string, type: 'admit' | 'validate') {
  return {
    accepted: durations.with(name, operation, 'false', type),
    rejected: () => durations.with(name, operation, 'true', type),
  };
}
