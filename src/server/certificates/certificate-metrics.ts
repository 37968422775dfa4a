import { readFileSync } from 'node:fs';
import type { MetricsRegistry } from '../../lib/metrics/registry.ts';
import { parseCertificates } from '../../lib/tls/pem.ts';
import type { CertificateRegistry } from './certificate-registry.ts';

const dayMs = 86_400_000;

/**
 * Registers a gauge of the days until the earliest expiry among the certificates of each kind. It is negative after
 * expiry.
 */
export function addCertificateMetrics(metrics: MetricsRegistry, registry: CertificateRegistry, caFile: string): void {
  const help = 'Days until the earliest expiry among the certificates of this kind.';
  metrics.sampled({ name: 'trimast_certificate_days_left', help, type: 'gauge', labels: ['kind'] }, () => {
    const authorities = parseCertificates(readFileSync(caFile));
    const all = [
      ...registry.list().map(({ kind, endsMs }) => ({ kind: kind as string, endsMs })),
      ...authorities.map(({ validTo }) => ({ kind: 'authority', endsMs: Date.parse(validTo) })),
    ];
    const first = new Map<string, number>();
    for (const { kind, endsMs } of all) first.set(kind, Math.min(endsMs, first.get(kind) ?? endsMs));
    return [...first].map(([kind, endsMs]) => [[kind], (endsMs - Date.now()) / dayMs] as const);
  });
}
