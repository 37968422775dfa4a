/** Sample records for tests and benchmarks. */
import type { LogRecord, LogSource } from '../record.ts';

export const sampleSource: LogSource = {
  kind: 'container',
  node: 'worker-1',
  namespace: 'shop',
  pod: 'web-7d4b9c-x2x4z',
  podUid: '0b6d5c9e-6a3f-4a7e-9a53-0c5d8b1c7f11',
  container: 'web',
  attempt: 0,
  image: 'registry.example/shop/web:1.4',
  labels: { app: 'web', 'app.kubernetes.io/part-of': 'shop' },
  annotations: {},
};

export function sampleRecord(index: number, changes: Partial<LogRecord> = {}): LogRecord {
  return {
    source: sampleSource,
    id: `worker-1/web/0/${index}`,
    timeNs: 1_798_000_000_123_456_789n + BigInt(index) * 1_000n,
    stream: 'stdout',
    text: `GET /cart/${index} 200 in 12 ms`,
    fields: {},
    ...changes,
  };
}

export function sampleRecords(count: number, changes: Partial<LogRecord> = {}): LogRecord[] {
  return Array.from({ length: count }, (_, index) => sampleRecord(index, changes));
}
