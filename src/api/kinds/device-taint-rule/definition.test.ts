import { expect, test } from 'vitest';
import type { KubernetesObject } from '../../types.ts';
import { causes, context, create, kind, meta, table } from '../testing/harness.ts';

const taint = { key: 'example.com/broken', value: 'fan', effect: 'None' };
const rule = (spec: object = {}) => ({ metadata: meta('r'), spec: { deviceSelector: {}, taint, ...spec } });
const { strategy } = kind('DeviceTaintRule');

test.each([
  [{}, []],
  [{ deviceSelector: { driver: 'gpu.example.com', pool: 'rack/a', device: 'gpu-0' } }, []],
  [{ deviceSelector: { pool: '' } }, ['spec.deviceSelector.pool Required']],
  [{ deviceSelector: { pool: 'a//b' } }, ['spec.deviceSelector.pool Invalid']],
  [{ deviceSelector: { pool: `${'a/'.repeat(127)}a` } }, ['spec.deviceSelector.pool TooLong']],
  [{ deviceSelector: { device: 'GPU' } }, ['spec.deviceSelector.device Invalid']],
  [{ taint: { value: '-' } }, ['spec.taint.key Required', 'spec.taint.value Invalid', 'spec.taint.effect Required']],
  [{ taint: { key: 'k', effect: 'PreferNoSchedule' } }, ['spec.taint.effect NotSupported']],
])('a DeviceTaintRule with the spec %j has the errors %j', (spec, expected) => {
  expect(causes('DeviceTaintRule', rule(spec))).toEqual(expected);
});

test('a rule without a selector gets a warning', () => {
  expect(strategy.warnings!(rule(), undefined)).toEqual([]);
  expect(strategy.warnings!(rule({ deviceSelector: undefined }), undefined)).toEqual([
    expect.stringContaining('taints no device'),
  ]);
});

test('timeAdded is reset to the current time when the effect changes, unless the client also changes timeAdded', () => {
  const timeAdded = '2026-01-01T00:00:00Z';
  const old = create('DeviceTaintRule', rule({ taint: { ...taint, timeAdded } }));
  const after = (change: object) => {
    const spec = { taint: { ...taint, timeAdded, ...change } };
    strategy.prepareForUpdate!({ metadata: {}, spec } as KubernetesObject, old, context);
    return spec.taint.timeAdded;
  };
  expect(after({ value: 'other' })).toBe(timeAdded);
  expect(after({ effect: 'NoExecute' })).toBe('2026-01-02T00:00:00Z');
  expect(after({ effect: 'NoExecute', timeAdded: '2025-01-01T00:00:00Z' })).toBe('2025-01-01T00:00:00Z');
});

test('the table shows the taint', () => {
  expect(table('DeviceTaintRule', [create('DeviceTaintRule', rule())])).toBe(
    'NAME | KEY | VALUE | EFFECT | TIMEADDED | AGE\nr | example.com/broken | fan | None | 0s | 24h',
  );
});
