/**
 * A set of machines in a private network. Its settings and disks are in one directory, from which any process can
 * reopen it.
 */
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { Machine } from './machine.ts';
import { addressOf, makeNetwork, removeNetwork } from './network.ts';
import { type Output, run } from './run.ts';

export interface SetOptions {
  /** The machine names, which are also the host names. Each has at most 15 letters, digits and hyphens. */
  readonly names: readonly string[];
  /** A Debian root directory (see `ensureRoot`). */
  readonly root: string;
  /** The init program, such as `/sbin/init` if the root has systemd. Without it, the first process only waits. */
  readonly init?: string;
  /** Host directories that every machine mounts read-only at the same path. */
  readonly hostFolders?: readonly string[];
  /** Whether a power failure loses writes that were not synced, as on a real host. */
  readonly losesUnsyncedWrites?: boolean;
}

/** The most machines that a set can ever have. Removed machines count too, because addresses are not reused. */
const maxMachines = 240;

export class MachineSet {
  readonly folder: string;
  /**
   * An ID derived from the directory's path. It names the set's resources outside that directory, such as its network
   * namespace and cgroups.
   */
  readonly id: string;
  readonly #options: SetOptions;
  /** The machines in address order. A removed machine leaves an empty slot, so that its address is not reused. */
  readonly #machines: (Machine | undefined)[] = [];

  private constructor(folder: string, options: SetOptions) {
    this.folder = folder;
    this.id = `machines-${createHash('sha256').update(folder).digest('hex').slice(0, 6)}`;
    this.#options = options;
    for (const name of options.names) this.#machines.push(name === '' ? undefined : this.#make(name, options.names));
  }

  /** Creates a new set and powers on all its machines. */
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

  /** Opens a set that `create` made earlier, whether its machines are on or off. */
  static open(folder: string): MachineSet {
    const file = join(resolve(folder), 'set.json');
    if (!existsSync(file)) throw new Error(`no machines in ${folder}`);
    return new MachineSet(realpathSync(folder), JSON.parse(readFileSync(file, 'utf8')));
  }

  get machines(): readonly Machine[] {
    return this.#machines.filter((machine) => machine !== undefined);
  }

  /** A host directory that every machine sees at the same path, for Unix sockets. */
  get socketFolder(): string {
    return join(this.folder, 'sockets');
  }

  /** Adds a machine that is still off. Existing machines cannot resolve its name. */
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

  /** Powers the machine off, deletes its disk and removes it from the set. */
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

  /** Runs a host program in the machines' network, for example as an external client. */
  client(...command: string[]): Promise<Output> {
    const [program, ...args] = this.asClient(command);
    return run(program!, args);
  }
  asClient(command: readonly string[]): string[] {
    return ['nsenter', `--net=/run/netns/${this.id}`, ...command];
  }

  /** Cuts the power of all machines within milliseconds of each other. */
  async powerOff(): Promise<void> {
    const { machines } = this;
    const allPrepared = Promise.withResolvers<void>();
    let preparing = machines.length;
    const moment = () => {
      if (--preparing === 0) allPrepared.resolve();
      return allPrepared.promise;
    };
    await Promise.all(machines.map((machine) => machine.powerOff(moment).finally(allPrepared.resolve)));
  }

  /** Powers off all machines, and deletes their disks and the network. */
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
