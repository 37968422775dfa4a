/** Audit metrics, with the same names as in Kubernetes. */
import { metrics } from '../../lib/metrics/registry.ts';

export const auditEvents = metrics
  .counter({ name: 'apiserver_audit_event_total', help: 'Audit events generated.' })
  .with();
export const auditErrors = metrics.counter({
  name: 'apiserver_audit_error_total',
  help: 'Audit events that were lost, and failed syncs of the audit log.',
  labels: ['plugin'],
});
