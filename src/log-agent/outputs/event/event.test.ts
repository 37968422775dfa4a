import { describe, expect, test } from 'vitest';
import { sampleRecord, sampleSource } from '../../testing/sample-records.ts';
import { JsonEvents } from './json-events.ts';
import { SourceTemplate, templateProblem } from './template.ts';

describe('JsonEvents', () => {
  const parsed = (changes: Parameters<typeof sampleRecord>[1]) =>
    JSON.parse(new JsonEvents().of(sampleRecord(1, changes)));

  test('encodes the nanosecond time, text, id and source of an event', () => {
    expect(parsed({ text: 'a "b"\nc', stream: 'stderr' })).toEqual({
      '@timestamp': '2026-12-23T04:26:40.123457789Z',
      message: 'a "b"\nc',
      stream: 'stderr',
      log_record_uid: 'worker-1/web/0/1',
      kubernetes: {
        host: 'worker-1',
        namespace_name: 'shop',
        pod_name: 'web-7d4b9c-x2x4z',
        pod_id: '0b6d5c9e-6a3f-4a7e-9a53-0c5d8b1c7f11',
        container_name: 'web',
        container_image: 'registry.example/shop/web:1.4',
        labels: sampleSource.labels,
      },
    });
  });

  test("adds the event's own fields, and renames those with reserved names", () => {
    const fields = { message: 'own', stream: 7, level: 'info', kubernetes: null };
    expect(parsed({ text: '', fields })).toMatchObject({ message: 'own', field_stream: 7, field_kubernetes: null });
    expect(parsed({ fields })).toMatchObject({
      message: 'GET /cart/1 200 in 12 ms',
      field_message: 'own',
      level: 'info',
    });
  });

  test('formats times correctly across a second boundary', () => {
    const events = new JsonEvents();
    const times = [0n, 999_999_999n, 1_000_000_000n, 5n].map(
      (timeNs) => JSON.parse(events.of(sampleRecord(0, { timeNs })))['@timestamp'],
    );
    const expected = ['00.000000000', '00.999999999', '01.000000000', '00.000000005'];
    expect(times).toEqual(expected.map((rest) => `1970-01-01T00:00:${rest}Z`));
  });
});

describe('SourceTemplate', () => {
  test("fills placeholders from the source, and uses the source's kind for missing values", () => {
    const template = new SourceTemplate('kube.{namespace}.{labels.app}', (name) => name.toUpperCase());
    expect(template.of(sampleSource)).toBe('KUBE.SHOP.WEB');
    expect(template.of({ kind: 'journal', node: 'n', labels: {}, annotations: {} })).toBe('KUBE.JOURNAL.JOURNAL');
  });

  test('reports an unknown placeholder and lists the known ones', () => {
    expect(templateProblem('a.{pod}.{labels.x/y}')).toBeUndefined();
    expect(templateProblem('a.{Pod}')).toMatch(
      /^has the unknown placeholder \{Pod\}; the known placeholders are \{kind\}, /,
    );
  });
});
