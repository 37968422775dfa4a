import { once } from 'node:events';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createServer } from 'node:tls';
import { expect, it, onTestFinished, vi } from 'vitest';
import { createInspector, maxProbedNodes, nodeTargets } from './inspect-host.ts';

it('createInspector shares measurements between concurrent calls, reports failed measurements, and leaves no file', async () => {
  const dataDir = mkdtempSync(join(tmpdir(), 'trimast-doctor-'));
  const address = '127.0.0.1';
  const server = createServer().listen(0, address);
  onTestFinished(() => {
    server.close();
    rmSync(dataDir, { recursive: true });
  });
  await once(server, 'listening');
  const target = { host: address, port: (server.address() as AddressInfo).port };
  const targets = vi.fn(async () => [target, target]);
  const firewall = () => Promise.reject(new Error('not permitted'));
  const inspect = createInspector({ role: 'node', name: 'n', address, dataDir, targets, firewall });
  const [report] = await Promise.all([inspect(), inspect()]);
  expect(targets).toHaveBeenCalledOnce();
  expect(report.paths).toEqual([{ ...target, roundTripMs: expect.any(Number) }]);
  expect(report.errors).toEqual({ firewall: 'not permitted' });
  expect(readdirSync(dataDir)).toEqual([]);
});

it("nodeTargets picks a limited number of nodes, starting after the caller's name and wrapping around", () => {
  const nodes = Array.from({ length: 100 }, (_, index) => ({
    metadata: { name: `n${100 + index}` },
    status: {
      addresses: [{ type: 'InternalIP', address: `192.0.2.${index}` }],
      daemonEndpoints: { kubeletEndpoint: { Port: 10250 } },
    },
  }));
  const hosts = nodeTargets(nodes, 'n198').map(({ host }) => host);
  expect(hosts).toHaveLength(maxProbedNodes);
  expect(hosts.slice(0, 2)).toEqual(['192.0.2.99', '192.0.2.0']);
});
