import { expect, test } from 'vitest';
import { MachinePaths } from './machine-paths.ts';
import { renderUnit, withShutdownOrder } from './systemd-units.ts';

const unit = renderUnit('agent', new MachinePaths(), { trimast: '/usr/bin/trimast', containerd: '' });
const earlier = unit.replace(/^After=remote-fs.*\n/m, '');
const after = (text: string) => [...text.matchAll(/^After=(.*)$/gm)].flatMap(([, names]) => names!.split(' '));

test("the agent's unit is ordered after the storage services, so that it stops before them", () => {
  const needed = ['remote-fs.target', 'open-iscsi.service', 'iscsid.service', 'multipathd.service'];
  expect(after(unit)).toEqual(expect.arrayContaining(needed));
});

test('adds the shutdown order once to a unit of an earlier version, and keeps its other lines', () => {
  expect(after(earlier)).not.toContain('iscsid.service');
  expect(withShutdownOrder(`${earlier}# edited\n`)).toBe(`${unit}# edited\n`);
  expect(withShutdownOrder(unit)).toBe(unit);
});

test('leaves a unit that the administrator wrote unchanged', () => {
  const own = earlier.replace(/^# Written.*\n/, '');
  expect(withShutdownOrder(own)).toBe(own);
});

test('adds the stop timeout to a unit without one, and keeps a timeout that the administrator set', () => {
  expect(withShutdownOrder(earlier.replace(/^# When the host.*\nTimeoutStopSec=.*\n/m, ''))).toBe(unit);
  const edited = unit.replace('TimeoutStopSec=360', 'TimeoutStopSec=900');
  expect(withShutdownOrder(edited)).toBe(edited);
});
