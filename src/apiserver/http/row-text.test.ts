import { expect, test } from 'vitest';
import { createKindRegistry } from '../../api/registry.ts';
import { decodeStored, encodeForStorage } from '../../api/storage-codec.ts';
import { toTableRow } from '../../api/table/table.ts';
import type { KubernetesObject } from '../../api/types.ts';
import { rowText } from './row-text.ts';

const registry = createKindRegistry();
const minuteMs = 60_000;
const nowMs = Date.parse('2026-01-02T00:00:00Z');

test('a cached row equals toTableRow(), also at a later time and for another API group', () => {
  const event = {
    apiVersion: 'v1',
    kind: 'Event',
    metadata: { name: 'web.1', namespace: 'a', creationTimestamp: '2026-01-01T23:59:00Z' },
    involvedObject: { kind: 'Pod', name: 'wéb' },
    lastTimestamp: '2026-01-01T23:59:30Z',
    reason: 'Started',
  } as KubernetesObject;
  const record = { value: encodeForStorage(event), revision: 7 };
  const shown = new Set<string>();
  for (const group of ['', 'events.k8s.io']) {
    const definition = registry.find({ group, version: 'v1', resource: 'events' })!;
    const served = (definition.stored?.fromStored ?? ((object) => object))(decodeStored(record.value, 7));
    for (const later of [0, 1, 5]) {
      const options = { version: 'v1', nowMs: nowMs + later * minuteMs } as const;
      const text = rowText(definition, record, { version: 'v1', isShort: false }, options.nowMs);
      expect(JSON.parse(text)).toEqual(JSON.parse(JSON.stringify(toTableRow(definition, served, options))));
      shown.add(text);
    }
  }
  expect(shown.size).toBeGreaterThanOrEqual(3);
});

test('a short row has only the identifying metadata', () => {
  const metadata = { name: 'a', namespace: 'b', uid: 'u', labels: { app: 'web' }, annotations: { note: 'long' } };
  const value = encodeForStorage({ apiVersion: 'v1', kind: 'ConfigMap', metadata });
  const definition = registry.find({ group: '', version: 'v1', resource: 'configmaps' })!;
  const { cells, object } = JSON.parse(
    rowText(definition, { value, revision: 3 }, { version: 'v1', isShort: true }, nowMs),
  );
  expect(cells[0]).toBe('a');
  expect(object.metadata).toEqual({ name: 'a', namespace: 'b', uid: 'u' });
});
