/**
 * A `trimast.cloud.v1` provider backed by test machines. It has one node group. Machines are created, started and
 * joined when the group grows, and destroyed with their disks when it shrinks. Each machine sees all of this host's
 * CPUs and memory, so `systemReserved` withholds the excess from pods.
 */
import { cpus, totalmem } from 'node:os';
import { join } from 'node:path';
import { Server, ServerCredentials } from '@grpc/grpc-js';
import { Address_Type, CloudService, Machine_State, Part } from '../../../src/gen/trimast/cloud/v1/cloud_pb.ts';
import { addService, type ServiceHandlers } from '../../../src/lib/grpc/service.ts';
import type { Machine } from './machine.ts';
import type { MachineSet } from './machine-set.ts';
import { trimastCommand } from './masters.ts';

const mebibyte = 2 ** 20;
/** The memory that agents keep free by default (`housekeeping.evictionHard`). */
const keptFreeBytes = 100 * mebibyte;
/** The number of machines that start concurrently. Each start occupies a CPU for seconds. */
const startedAtOnce = Math.max(1, cpus().length);
const agentFile = '/root/agent.json';
const scheme = 'machines://';

export interface CloudOptions {
  /** Returns the command for a new machine: `trimast join ADDRESS --token T`, as `trimast token create` prints it. */
  readonly join: () => string | Promise<string>;
  readonly maxSize: number;
  /** The resources of each machine that are available to pods. Default: all of the host's. */
  readonly cpus?: number;
  readonly memoryMiB?: number;
  /** Receives a log line when the group grows, and when a machine joins, fails to start or is removed. */
  readonly log?: (line: string) => void;
}

export class MachineCloud {
  readonly group = 'pool';
  readonly #set: MachineSet;
  readonly #options: CloudOptions;
  readonly #server = new Server();
  readonly #waiting: Machine[] = [];
  #starting = 0;
  #made: number;

  /** Adopts the group's machines that already exist in the set. */
  constructor(set: MachineSet, options: CloudOptions) {
    this.#set = set;
    this.#options = options;
    this.#made = Math.max(0, ...this.machines.map(({ name }) => Number(name.slice(this.group.length + 1))));
    const handlers: Partial<ServiceHandlers<typeof CloudService>> = {
      describe: (_, answer) => answer(null, { name: 'machines', parts: [Part.MACHINES, Part.NODE_GROUPS] }),
      getMachines: ({ request }, answer) =>
        answer(null, { machines: request.nodes.map(({ name }) => this.#describe(name)) }),
      listNodeGroups: (_, answer) => answer(null, { groups: [this.#describeGroup()] }),
      growNodeGroup: ({ request }, answer) => {
        this.#grow(Math.min(request.size, options.maxSize));
        answer(null, {});
      },
      removeMachine: ({ request }, answer) => {
        this.#remove(request.providerId.slice(scheme.length)).then(
          () => answer(null, {}),
          (error: Error) => answer(error),
        );
      },
    };
    addService(this.#server, CloudService, handlers as ServiceHandlers<typeof CloudService>);
  }

  /** The machines of the node group. */
  get machines(): readonly Machine[] {
    return this.#set.machines.filter(({ name }) => name.startsWith(`${this.group}-`));
  }

  /** The value for the masters' `cloud.address`. It also works for masters in machines of the same set. */
  get address(): string {
    return `unix:${join(this.#set.socketFolder, 'cloud.sock')}`;
  }

  listen(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#server.bindAsync(this.address, ServerCredentials.createInsecure(), (error) =>
        error ? reject(error) : resolve(),
      );
    });
  }

  /** Stops the server and leaves the machines running. */
  close(): void {
    this.#waiting.length = 0;
    this.#server.forceShutdown();
  }

  #grow(size: number): void {
    const count = size - this.machines.length;
    if (count <= 0) return;
    this.#options.log?.(`${this.group} grows by ${count} to ${size}`);
    for (let i = 0; i < count; i++) this.#waiting.push(this.#set.add(`${this.group}-${++this.#made}`));
    while (this.#starting < startedAtOnce && this.#waiting.length > 0) void this.#startNext();
  }

  async #startNext(): Promise<void> {
    this.#starting++;
    for (let machine = this.#waiting.shift(); machine; machine = this.#waiting.shift()) {
      const { name } = machine;
      try {
        await machine.powerOn();
        await machine.writeFile(agentFile, JSON.stringify(this.#agentSettings()));
        const [, ...join] = (await this.#options.join()).trim().split(/\s+/);
        await machine.must(...trimastCommand, ...join, '--agent-config', agentFile);
        this.#options.log?.(`${name} has joined`);
      } catch (error) {
        // The machine was removed meanwhile or failed to start. The cluster requests another machine while pods are
        // pending.
        this.#options.log?.(`${name} does not start: ${(error as Error).message}`);
        await this.#remove(name);
      }
    }
    this.#starting--;
  }

  async #remove(name: string): Promise<void> {
    const machine = this.machines.find((one) => one.name === name);
    if (!machine) return;
    this.#options.log?.(`${name} goes`);
    await this.#set.takeOut(name);
  }

  #agentSettings() {
    const { cpus: wantedCpus = cpus().length, memoryMiB } = this.#options;
    const surplusBytes = memoryMiB === undefined ? 0 : totalmem() - memoryMiB * mebibyte - keptFreeBytes;
    const systemReserved = { cpu: `${cpus().length - wantedCpus}`, memory: `${Math.max(0, surplusBytes)}` };
    return { cloudProvider: 'external', systemReserved };
  }

  #describeGroup() {
    const { cpus: cpu = cpus().length, memoryMiB = Math.floor((totalmem() - keptFreeBytes) / mebibyte) } =
      this.#options;
    const { machines } = this;
    return {
      id: this.group,
      maxSize: this.#options.maxSize,
      size: machines.length,
      providerIds: machines.map(({ name }) => scheme + name),
      allocatable: { cpu: `${cpu}`, memory: `${memoryMiB}Mi`, pods: '110' },
    };
  }

  #describe(node: string) {
    const machine = this.#set.machines.find(({ name }) => name === node);
    if (!machine) return { node, state: Machine_State.GONE };
    return {
      node,
      state: machine.isOn ? Machine_State.RUNNING : Machine_State.OFF,
      providerId: scheme + node,
      addresses: [{ type: Address_Type.INTERNAL_IP, address: machine.address }],
      type: 'namespace',
    };
  }
}
