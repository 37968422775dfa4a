import { expect, it } from 'vitest';
import { diagnose } from './diagnose.ts';
import type { TimedReport } from './types.ts';

const nowMs = Date.parse('2030-06-01T00:00:00Z');
const hourMs = 3_600_000;
const report = (number: number, more: Partial<TimedReport> = {}): TimedReport => ({
  role: 'master',
  name: `m${number}`,
  address: `192.0.2.${number}`,
  errors: {},
  link: { name: 'eth0', mtu: 1500 },
  sentAtMs: nowMs,
  askedAtMs: nowMs,
  answeredAtMs: nowMs,
  receivedAtMs: nowMs,
  ...more,
});
const problems = (first: Partial<TimedReport>, others: Partial<TimedReport> = {}) =>
  diagnose([report(1, first), report(2, others), report(3, others)])
    .filter(({ severity }) => severity !== 'ok')
    .map(({ severity, message, remedy }) => `${severity}: ${message}. ${remedy}`);
const disk = { directory: '/data', medianSyncMs: 1, slowestSyncMs: 300, freeBytes: 2 ** 32 };
const clock = (offsetMs: number) => ({ askedAtMs: nowMs + offsetMs, answeredAtMs: nowMs + offsetMs });
const valid = (validFrom: string, validTo: string) => ({
  certificates: [{ file: 'a.crt', isCa: false, validFrom, validTo }],
});
const backup = (ageHours: number, schedule?: string) => ({
  backups: { place: '/backups', schedule, newestMs: nowMs - ageHours * hourMs },
});
const path = { host: '192.0.2.2', port: 6445 };

it.each<[RegExp, Partial<TimedReport>]>([
  [/^warning.*fsync takes 250 ms/, { disk: { ...disk, medianSyncMs: 250 } }],
  [/^failure.*0 MiB are free/, { disk: { ...disk, freeBytes: 0 } }],
  [/^failure.*EROFS/, { errors: { disk: 'EROFS' } }],
  [/^failure: TCP 6445 of m2 .* from master m1/, { paths: [{ ...path, error: 'timeout' }] }],
  [/^failure: UDP 4789 of m2/, { paths: [{ ...path, tunnelAddress: '10.128.1.0', error: 'timeout' }] }],
  [/^failure.*ip link set eth0 mtu 1400/, { paths: [{ ...path, largestPacketBytes: 1400 }] }],
  [/^warning.*9000 on m1/, { link: { name: 'eth0', mtu: 9000 } }],
  [/^warning.*m1 is 5.0 s behind/, clock(-5_000)],
  [/^failure.*m1 is 3600.0 s ahead/, clock(hourMs)],
  [/^failure.*expired/, valid('2029-01-01', '2030-01-01')],
  [/^failure.*not valid before/, valid('2031-01-01', '2032-01-01')],
  [/^warning.*renewal is overdue/, valid('2029-06-10', '2030-06-10')],
  [/^warning.*no backup/, { backups: { place: '/backups' } }],
  [/^warning.*30.0 hours old/, backup(30)],
  [/^failure.*schedule is "6h"/, backup(7, '6h')],
])('diagnose reports %s', (expected, facts) => {
  expect(problems(facts)).toEqual([expect.stringMatching(expected)]);
});

it("diagnose takes the firewall from a host's agent when its master cannot read it", () => {
  const ufw = { kind: 'ufw', name: 'ufw', filters: ['input'], closed: [], hasOwnRules: false } as const;
  const findings = diagnose([
    report(1, { paths: [{ ...path, error: 'timeout' }] }),
    report(2, { firewall: { firewalls: [], ranges: [] } }),
    report(2, { role: 'node', firewall: { firewalls: [ufw], ranges: [] } }),
  ]);
  expect(findings.map(({ remedy }) => remedy).join()).toContain('ufw allow proto tcp from 192.0.2.1 to any port 6445');
});

it('diagnose accepts healthy hosts, and a recent backup on any one master', () => {
  expect(problems({ disk, ...valid('2030-01-01', '2031-01-01'), ...backup(5, '6h') }, backup(99, '6h'))).toEqual([]);
});

it("diagnose does not mistake a slow response or the command's own clock for a clock offset", () => {
  expect(problems({ receivedAtMs: nowMs + 20_000 })).toEqual([]);
  expect(problems(clock(hourMs), clock(hourMs))).toEqual([]);
});
