/** Tests `trimast status` with a kubeconfig, against one API server that stands for a load balancer or a master. */
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { resources } from '../../api/types.ts';
import { type HttpHarness, startHttpHarness } from '../../apiserver/testing/http-harness.ts';
import type { Problem } from '../../health/problem.ts';
import { writeKubeconfig } from '../../pki/kubeconfig.ts';
import { createProgram } from '../program.ts';
// The program loads these lazily, which would count toward the time limit of the first test.
import '../reach/remote-status.ts';
import './status.ts';

let http: HttpHarness;
let kubeconfig: string;
let report: object;
let deadPort: number;

/** Sets the report of m1. If `isDirect` is false, the masters' addresses drop every connection. */
function serve(isDirect: boolean, more: object = {}): void {
  const apiAddress = `127.0.0.1:${isDirect ? http.server.port : deadPort}`;
  const members = (isDirect ? [1] : [1, 2]).map((id) => ({ id, name: `m${id}`, apiAddress }));
  report = { name: 'm1', role: 'leader', leaderId: 1, term: 1, isStoreFull: false, version: '0.3.0', members, ...more };
}

beforeAll(async () => {
  http = await startHttpHarness({
    debugStatus: async () => report,
    machines: (exchange) => exchange.sendJson(200, { authorities: [], members: [] }),
  });
  const hangsUp = createServer((socket) => socket.destroy()).unref();
  await once(hangsUp.listen(0, '127.0.0.1'), 'listening');
  deadPort = (hangsUp.address() as AddressInfo).port;
  kubeconfig = join(http.pki.path, 'kubeconfig');
  const server = `https://127.0.0.1:${http.server.port}`;
  writeKubeconfig(kubeconfig, { server, clusterName: 'c', userName: 'admin', files: http.pki.files('admin') });
  const conditions = [
    { type: 'Ready', status: 'True' },
    { type: 'HostProblem', status: 'True', reason: 'Disk', message: 'bad disk' },
  ];
  const node = { apiVersion: 'v1', kind: 'Node', metadata: { name: 'worker-1' }, status: { conditions } };
  await http.client.create(resources.nodes, node);
});
afterAll(() => http.stop());

async function status(flags: readonly string[] = [], isTerminal = false): Promise<{ stdout: string; stderr: string }> {
  const { isTTY } = process.stdout;
  process.stdout.isTTY = isTerminal;
  const spies = [process.stdout, process.stderr].map((stream) => vi.spyOn(stream, 'write').mockReturnValue(true));
  try {
    await createProgram().parseAsync(['--kubeconfig', kubeconfig, 'status', ...flags], { from: 'user' });
    const [stdout = '', stderr = ''] = spies.map((spy) => spy.mock.calls.map(([text]) => text).join(''));
    return { stdout, stderr };
  } finally {
    process.stdout.isTTY = isTTY;
    for (const spy of spies) spy.mockRestore();
  }
}

async function problemKinds(): Promise<string[]> {
  const { problems } = JSON.parse((await status(['-o', 'json'])).stdout) as { problems: Problem[] };
  return [...new Set(problems.map(({ kind }) => kind))];
}

test('masters that only the load balancer reaches count as unchecked, and not as a lost quorum', async () => {
  serve(false, { role: 'follower', leaderId: 2 });
  expect(await problemKinds()).toEqual(['host-problem', 'check-failed']);
  const { stderr } = await status();
  expect(stderr).toContain('master m2 could not be checked');
  expect(stderr).toContain('state backups could not be checked');
});

test('the problems that a master reports through the load balancer are printed', async () => {
  serve(false, { role: 'candidate', leaderId: 0, warnings: ['slow disk'] });
  expect((await status([], true)).stdout).toMatch(/critical: no master that answers[\s\S]*master m1: slow disk/);
});

test('only a terminal gets the version and further problems on standard output', async () => {
  serve(true);
  const piped = await status();
  expect(piped.stdout.match(/.*worker-1.*/g)).toEqual([expect.stringMatching(/^worker-1 +agent +running/)]);
  expect(piped.stdout).toMatch(/\nimages: .*\n$/);
  expect(piped.stderr).toContain('bad disk');
  expect(await status([], true)).toEqual({
    stdout: expect.stringMatching(/bad disk[\s\S]*\nversion: 0\.3\.0\n$/),
    stderr: '',
  });
});
