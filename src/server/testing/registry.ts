/**
 * Runs the API server with its image registry, and the blob servers of simulated nodes, in this process without Raft or
 * containers.
 */
import { createPrivateKey } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Pod } from '../../api/generated/types/core-v1.ts';
import { resources, type TypedObject } from '../../api/types.ts';
import { Seal } from '../../apiserver/dashboard/seal.ts';
import type { ImageRegistry } from '../../apiserver/http/server.ts';
import { startHttpHarness } from '../../apiserver/testing/http-harness.ts';
import { systemClock } from '../../lib/clock.ts';
import { silentLogger } from '../../lib/logger.ts';
import { freePort } from '../../lib/testing/free-port.ts';
import { ReloadingCertificates } from '../../lib/tls/reloading-certificates.ts';
import { startRegistryBlobs } from '../../node-agent/images/registry-blobs.ts';
import { RegistryForwarder } from '../../node-agent/streaming/forward-registry.ts';
import { startStreamingServer } from '../../node-agent/streaming/index.ts';
import { agentCertificate } from '../../pki/identities.ts';
import { registryChecks } from '../../registry/index.ts';
import { createRegistry, type Registry } from '../parts/registry.ts';

const host = '127.0.0.1';

export interface TestNode {
  readonly name: string;
  /** The directory of the node's blobs. */
  readonly folder: string;
  readonly port: number;
  /** Stops the node's server and marks the Node as not Ready. */
  kill(): Promise<void>;
}

export async function startTestRegistry(nodeCount = 2, logger = silentLogger) {
  const pods: Pod[] = [];
  let registry: Registry | undefined;
  const late: ImageRegistry = {
    owns: (path) => registry?.owns(path) ?? false,
    answer: async (request, response) => registry?.answer(request, response),
  };
  const harness = await startHttpHarness({ registry: late }, { customChecks: registryChecks });
  const { api, client, pki } = harness;
  const certificatesOf = (name: string) => new ReloadingCertificates(pki.files(name));
  const folders = mkdtempSync(join(tmpdir(), 'trimast-blobs-'));
  const seal = new Seal(createPrivateKey(readFileSync(pki.serviceAccountKeyFile)));
  const inEpoch = (epoch: number) =>
    createRegistry({ api, client }, { own: certificatesOf('master') }, seal, () => pods, folders, logger, {
      clusterId: 'test',
      epoch,
    });
  let epoch = 1;
  registry = inEpoch(epoch);
  const stops: (() => Promise<void>)[] = [];

  async function startNode(name: string): Promise<TestNode> {
    await pki.ensure(name, agentCertificate(name, [host]));
    const certificates = certificatesOf(name);
    const folder = join(folders, name);
    const blobs = await startRegistryBlobs({ folder }, '', certificates, systemClock, logger);
    const forwarder = new RegistryForwarder(() => [`${host}:${harness.server.port}`], certificates, systemClock);
    const server = await startStreamingServer({
      ...{
        address: host,
        port: await freePort(host),
        certificates,
        pods: {} as never,
        containerd: undefined,
        registry: blobs?.server,
        forwarder,
        logger,
      },
    });
    const report = async (ready: boolean) => {
      const node = await client.get<TypedObject>(resources.nodes, { name });
      const status = {
        conditions: [{ type: 'Ready', status: ready ? 'True' : 'Unknown' }],
        addresses: [{ type: 'InternalIP', address: host }],
        daemonEndpoints: { kubeletEndpoint: { Port: server.port } },
      };
      await client.update(resources.nodes, { ...node, status } as TypedObject, 'status');
    };
    await client.create(resources.nodes, { apiVersion: 'v1', kind: 'Node', metadata: { name } });
    await report(true);
    const stop = async () => {
      blobs?.stop();
      await server.close();
    };
    stops.push(stop);
    return {
      name,
      folder,
      port: server.port,
      async kill() {
        await stop();
        await report(false);
      },
    };
  }

  const nodes: TestNode[] = [];
  for (let number = 1; number <= nodeCount; number++) nodes.push(await startNode(`node-${number}`));
  return {
    ...harness,
    registry,
    nodes,
    pods,
    startNode,
    /** Starts a new epoch, as a restore does, but leaves the state for the test to change. Returns the new registry. */
    async nextEpoch() {
      await registry?.stop();
      registry = inEpoch(++epoch);
      return registry;
    },
    async stop() {
      await registry?.stop();
      await Promise.all(stops.map((stop) => stop()));
      await harness.stop();
      rmSync(folders, { recursive: true, force: true });
    },
  };
}
