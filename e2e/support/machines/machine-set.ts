/** Machines in a network of their own. All there is to know about them lies in one folder, so any process can go on with them. */
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { Machine } from './machine.ts';
import { addressOf, makeNetwork, removeNetwork } from './network.ts';
import { type Output, run } from './run.ts';

export interface SetOptions {
  /** Also the host names; at most 15 letters, digits and hyphens each. */
  readonly names: readonly string[];
  /** A Debian root folder (`ensureRoot`). */
  readonly root: string;
  /** Such as `/sbin/init`, where the root has systemd; without it the first process only waits. */
  readonly init?: string;
  /** Folders of this host that every machine sees under the same path, and cannot change. */
  readonly hostFolders?: readonly string[];
  /** A power failure loses what was not synced, as on a real host. */
  readonly losesUnsyncedWrites?: boolean;
}

/** What the network has addresses for. */
const maxMachines = 240;

export class MachineSet {
  readonly folder: string;
  /** Names what lies outside of the folder: two sets never share it. */
  readonly id: string;
  readonly #options: SetOptions;
  /** In the order of their addresses. One that was taken out leaves its place empty, so nobody gets its address. */
  readonly #machines: (Machine | undefined)[] = [];

  private constructor(folder: string, options: SetOptions) {
    this.folder = folder;
    this.id = `machines-${createHash('sha256').update(folder).digest('hex').slice(0, 6)}`;
    this.#options = options;
    for (const name of options.names) this.#machines.push(name === '' ? undefined : this.#make(name, options.names));
  }

  /** All of them new and on. */
  static async create(folder: string, options: SetOptions): Promise<MachineSet> {
    if (existsSync(join(folder, 'set.json'))) throw new Error(`${folder} has machines already`);
    options.names.forEach(checkName);
    const given = { ...options, root: realpathSync(options.root) };
    mkdirSync(folder, { recursive: true });
    const set = new MachineSet(realpathSync(folder), given);
    mkdirSync(set.socketFolder);
    set.#save();
    await makeNetwork(set.id);
    await Promise.all(set.machines.map((machine) => machine.powerOn()));
    return set;
  }

  /** Those that an earlier `create` made, on or off. */
  static open(folder: string): MachineSet {
    const file = join(resolve(folder), 'set.json');
    if (!existsSync(file)) throw new Error(`no machines in ${folder}`);
    return new MachineSet(realpathSync(folder), JSON.parse(readFileSync(file, 'utf8')));
  }

  get machines(): readonly Machine[] {
    return this.#machines.filter((machine) => machine !== undefined);
  }

  /** Of this host. A program that listens at a socket in it is reached from every machine, by the same path. */
  get socketFolder(): string {
    return join(this.folder, 'sockets');
  }

  /** One more, which is still off. Earlier machines do not know its name. */
  add(name: string): Machine {
    checkName(name);
    if (this.machines.some((known) => known.name === name)) throw new Error(`there is a machine ${name} already`);
    if (this.#machines.length === maxMachines)
      throw new Error(`${this.folder} has had ${maxMachines} machines: make a new set`);
    const machine = this.#make(name, [...this.#machines.map((known) => known?.name ?? ''), name]);
    this.#machines.push(machine);
    this.#save();
    return machine;
  }

  /** Off, with its disk gone, and not known any more. */
  async takeOut(name: string): Promise<void> {
    const machine = this.get(name);
    await machine.burn();
    this.#machines[this.#machines.indexOf(machine)] = undefined;
    this.#save();
    rmSync(join(this.folder, name), { recursive: true, force: true });
  }

  get(name: string): Machine {
    const machine = this.machines.find((candidate) => candidate.name === name);
    if (!machine)
      throw new Error(`no machine ${name}; there are ${this.machines.map((known) => known.name).join(', ')}`);
    return machine;
  }

  /** A program of this host, in the machines' network: such as a client that none of them runs. */
  client(...command: string[]): Promise<Output> {
    const [program, ...args] = this.asClient(command);
    return run(program!, args);
  }
  asClient(command: readonly string[]): string[] {
    return ['nsenter', `--net=/run/netns/${this.id}`, ...command];
  }

  /** Off, disks and network gone. */
  async remove(): Promise<void> {
    await Promise.all(this.machines.map((machine) => machine.powerOff()));
    await removeNetwork(this.id);
    rmSync(this.folder, { recursive: true, force: true });
  }

  #make(name: string, names: readonly string[]): Machine {
    const { root, init = '', hostFolders = [], losesUnsyncedWrites = false } = this.#options;
    const hosts = names.flatMap((one, at) => (one === '' ? [] : [`${addressOf(at + 1)} ${one}`]));
    return new Machine({
      ...{ folder: join(this.folder, name), name, index: this.#machines.length + 1, set: this.id, root, init },
      losesUnsyncedWrites,
      hostFolders: [...hostFolders, this.socketFolder],
      hosts: ['127.0.0.1 localhost', ...hosts].join('\n'),
    });
  }

  #save(): void {
    const names = this.#machines.map((machine) => machine?.name ?? '');
    writeFileSync(join(this.folder, 'set.json'), JSON.stringify({ ...this.#options, names }));
  }
}

function checkName(name: string): void {
  if (!/^[a-z0-9][a-z0-9-]{0,14}$/.test(name)) throw new Error(`${name}: up to 15 small letters, digits and hyphens`);
}
