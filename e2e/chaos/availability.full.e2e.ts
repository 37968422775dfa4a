/** Tests `trimast chaos run` with the faults typical of cloud machines, and its availability verdict. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Cluster } from '../support/cluster.ts';

const cluster = new Cluster();
const chaos = (args: string) => cluster.trimast('chaos', 'run', '--rate', '50', '--clients', '8', ...args.split(' '));

beforeAll(() => cluster.up('--workers', '0'));
afterAll(() => cluster.destroy());

test('writes resume under slow disks, link delay, one-way loss, an MTU black hole and a power-off', async () => {
  const faults = 'disk-slow-all,link-delay,one-way-loss,mtu-black-hole,power-off';
  const { code, stdout, stderr } = await chaos(`--duration 35s --seed 3 --max-gap 60s --faults ${faults}`);
  expect(code, stdout + stderr).toBe(0);
  for (const fault of faults.split(',')) expect(stdout).toContain(`× ${fault}`);
});

test('a pause in writes above --max-gap fails the run, and the report lists the faults that did not fit into the duration', async () => {
  const { code, stdout } = await chaos('--duration 2s --seed 3 --max-gap 1ms --faults partition');
  expect(code).toBe(1);
  expect(stdout).toContain('FAILED: writes available.');
  expect(stdout).toContain('Not run: partition');
});
