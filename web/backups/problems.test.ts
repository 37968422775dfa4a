import { expect, test } from 'vitest';
import { adviseOnBackups, adviseOnVolume } from './problems.ts';

const nowMs = Date.UTC(2026, 0, 30);
const at = (hours: number) => new Date(nowMs + hours * 3_600_000).toISOString();
const metadata = { name: 'data' };

test('the advice on backups of the cluster state reports whether they are off, pending, current, overdue or failed', () => {
  const say = (more: object) => Object.values(adviseOnBackups({ configured: true, ...more }, nowMs)).join(' | ');
  expect(say({ configured: false })).toMatch(/^busy .* off/);
  expect(say({ nextAt: at(1) })).toBe('busy | There is no backup yet. The next is due in 1h.');
  expect(say({ lastAt: at(-2), nextAt: at(4) })).toBe(
    'good | The last successful backup was 2h ago. The next is due in 4h.',
  );
  expect(say({ lastAt: at(-2), nextAt: at(-0.1) })).toMatch(/^good/);
  expect(say({ lastAt: at(-9), nextAt: at(-3) })).toMatch(/^bad \| Backup is overdue by 3h .* 9h ago/);
  expect(say({ problem: 'no space' })).toMatch(/^bad \| Backup failed: no space \| No backup has succeeded/);
});

test('a volume backup is shown as a problem after a failure or once it is stale', () => {
  const say = (status: object) => adviseOnVolume({ metadata, status }, nowMs);
  expect(say({ lastSuccessAt: at(-1), staleAt: at(1) }).tone).toBe('good');
  expect(say({ staleAt: at(1) }).tone).toBe('busy');
  expect(say({ lastSuccessAt: at(-30), staleAt: at(-1) })).toMatchObject({ tone: 'bad', text: 'Backup is stale' });
  expect(say({ problem: 'denied', staleAt: at(1) })).toMatchObject({ tone: 'bad', text: 'Backup failed: denied' });
});
