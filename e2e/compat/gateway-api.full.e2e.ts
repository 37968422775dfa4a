/**
 * Runs the core HTTP and gRPC tests of the Gateway API conformance suite against the `ingress` add-on, as `trimast
 * init` sets it up.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { parse } from 'yaml';
import { echoBasicImage, traefikImage } from '../support/addon-images.ts';
import { gatewayApiProgram, gatewayApiVersion } from '../support/addon-programs.ts';
import { waitFor } from '../support/cluster.ts';
import { MachineSet } from '../support/machines/machine-set.ts';
import { buildProgram, makeWorkerRoot, trimastCommand } from '../support/machines/masters.ts';
import { succeeded } from '../support/machines/run.ts';

const repository = resolve(import.meta.dirname, '../..');
const work = mkdtempSync(join(tmpdir(), 'trimast-gateway-api-'));
const kubeconfig = join(work, 'kubeconfig');
const reportFile = join(work, 'report.yaml');
const logFile = join(repository, 'node_modules/.cache/gateway-api-conformance.log');
const buildTimeoutMs = 1_800_000;
const suiteTimeoutMs = 1_200_000;
let machines: MachineSet;
let suite: string;

beforeAll(async () => {
  suite = await gatewayApiProgram('conformance');
  const images = [await traefikImage(), await echoBasicImage()];
  await buildProgram();
  const root = join(work, 'root');
  await makeWorkerRoot(root);
  machines = await MachineSet.create(join(work, 'machines'), { names: ['m1'], root, hostFolders: [repository] });
  const machine = machines.get('m1');
  await machine.must('env', '-u', 'TRIMAST_ADDONS', ...trimastCommand, 'init', '--worker');
  for (const image of images) await machine.must(...trimastCommand, 'image', 'load', image);
  writeFileSync(kubeconfig, await machine.readFile('/etc/trimast/kubeconfig'));
  const isReady = async () => /^ingress +built-in +Ready/m.test(await machine.must(...trimastCommand, 'addon', 'list'));
  await waitFor('the ingress add-on', isReady, 240_000);
}, buildTimeoutMs);

afterAll(async () => {
  await machines?.remove();
  rmSync(work, { recursive: true, force: true });
});

/**
 * Scales the suite's CoreDNS to zero. The suite waits for all its pods, but only the UDP tests use CoreDNS, and its
 * image is not available here.
 */
async function dropCoreDns(): Promise<void> {
  const kubectl = ['kubectl', '--kubeconfig', kubeconfig, '-n', 'gateway-conformance-infra'];
  const scale = [...kubectl, 'scale', 'deployment', 'coredns', '--replicas=0'];
  await waitFor("the suite's CoreDNS", async () => succeeded(scale, await machines.client(...scale)), 180_000);
}

test(
  `passes all core HTTP and gRPC conformance tests of Gateway API ${gatewayApiVersion}`,
  async () => {
    const flags = {
      'test.run': '^TestConformance$',
      'test.v': 'true',
      'test.timeout': `${suiteTimeoutMs}ms`,
      'gateway-class': 'traefik',
      'conformance-profiles': 'GATEWAY-HTTP,GATEWAY-GRPC',
      'supported-features': 'Gateway,HTTPRoute,GRPCRoute,ReferenceGrant',
      'cleanup-base-resources': 'false',
      'report-output': reportFile,
      // The suite writes a report only for a named implementation.
      organization: 'trimast',
      project: 'trimast',
      url: 'https://example.test',
      version: 'test',
      contact: 'test@example.test',
    };
    const args = Object.entries(flags).map(([name, value]) => `-${name}=${value}`);
    const running = machines.client('env', `KUBECONFIG=${kubeconfig}`, suite, ...args).then((output) => {
      writeFileSync(logFile, output.stdout + output.stderr);
      return output;
    });
    const [{ code, stdout }] = await Promise.all([running, dropCoreDns()]);
    expect(stdout.match(/--- FAIL: \S+/g) ?? [], `see ${logFile}`).toEqual([]);
    expect(code, `see ${logFile}`).toBe(0);

    const { profiles } = parse(readFileSync(reportFile, 'utf8')) as { profiles: { name: string; core: object }[] };
    expect(Object.fromEntries(profiles.map(({ name, core }) => [name, core]))).toEqual({
      'GATEWAY-HTTP': { result: 'success', statistics: { Passed: 33, Failed: 0, Skipped: 0 } },
      'GATEWAY-GRPC': { result: 'success', statistics: { Passed: 13, Failed: 0, Skipped: 0 } },
    });
  },
  suiteTimeoutMs + 60_000,
);
