/** A worker: the real agent with its session and pod workers, on a fake container runtime and fake mounts. */
import type { ChannelCredentials } from '@grpc/grpc-js';
import { systemClock as clock } from '../../../src/lib/clock.ts';
import { hollowMachine } from '../../../src/node-agent/node/machine.ts';
import { type NodeAgent, startNodeAgent } from '../../../src/node-agent/node-agent.ts';
import type { Driver } from '../../../src/node-agent/volumes/csi/driver.ts';
import { NodeReport } from '../../../src/node-agent/volumes/csi/node-report.ts';
import { Host } from '../runtime/host.ts';
import { ContainerRuntime } from './container-runtime.ts';
import { driverName } from './storage-driver.ts';
import { Volumes } from './volumes.ts';

const cpus = 2;

export class Machine extends Host {
  readonly runtime = new ContainerRuntime(this);
  readonly volumes = new Volumes(this);

  protected async main(): Promise<void> {
    const { name, address, logger, world } = this;
    const started = Promise.withResolvers<NodeAgent>();
    const machine = hollowMachine(name);
    const info = { ...machine.info, kernelVersion: '6.1' };
    const agent = await startNodeAgent({
      identity: { name, address, port: 10250, labels: {}, taints: [], machine: { ...machine, cpus, info } },
      masters: world.masters.map(({ grpcAddress }) => grpcAddress),
      credentials: {} as ChannelCredentials,
      runtime: this.runtime,
      storage: this.volumes.storage(started.promise),
      volumesInUse: this.volumes.inUse(),
      wantedFile: '/data/wanted.json',
      wantedSecretsFile: '/run/wanted.json',
      facts: {
        seccompDir: '',
        clusterDns: [],
        clusterDomain: 'cluster.local',
        hostDns: { servers: [], searches: [], options: [] },
      },
      clock,
      logger,
    });
    started.resolve(agent);
    const driver = { name: driverName, info: { nodeId: name, maxVolumesPerNode: 0n } } as Driver;
    new NodeReport({ nodeName: name, api: async () => agent.api, drivers: () => [driver], clock, logger }).changed();
  }

  override powerOff(): void {
    super.powerOff();
    this.disk.remove('/run/wanted.json');
    this.runtime.powerOff();
    this.volumes.powerOff();
  }
}
