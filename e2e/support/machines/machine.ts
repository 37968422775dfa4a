/** One machine: a persistent disk, and processes in their own namespaces that all die when it is powered off. */
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { closeSync, existsSync, mkdirSync, openSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { entrances, machineCgroups, makeCgroups, removeCgroups } from './cgroups.ts';
import { cutDiskImage, makeDiskImage, releaseDiskImage } from './disk-image.ts';
import { detachLoopDevices } from './loop-devices.ts';
import { addressOf, connectMachine, gateway, setCable } from './network.ts';
import { must, type Output, run, succeeded } from './run.ts';

const bootScript = resolve(import.meta.dirname, 'boot.sh');
const environment = [
  'PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin',
  'HOME=/root',
  'LANG=C.UTF-8',
  'NODE_COMPILE_CACHE=/var/cache/node-compile',
  // Disables add-ons, because these machines reach no registry. A test of add-ons loads their images and unsets this
  // variable.
  'TRIMAST_ADDONS=none',
];
/** A script for `sh -c` that joins cgroups and runs a command. Arguments: CGROUP... -- COMMAND... */
const joinCgroups = 'while [ "$1" != -- ]; do echo $$ >"$1/cgroup.procs"; shift; done; shift; exec "$@"';
const bootTimeoutMs = 30_000;

export interface MachineOptions {
  /** The host directory with this machine's disk, console log and PID file. */
  readonly folder: string;
  readonly name: string;
  /** The machine's position in its set, starting at 1. */
  readonly index: number;
  /** The set's ID, which names the set's network namespace and prefixes the name of this machine's cgroups. */
  readonly set: string;
  /** A Debian root directory. It is never written to. */
  readonly root: string;
  /** The program that runs as PID 1. If empty, PID 1 only waits. */
  readonly init: string;
  /** Host directories that are mounted read-only at the same path in the machine. */
  readonly hostFolders: readonly string[];
  /** The content of /etc/hosts. */
  readonly hosts: string;
  /**
   * Whether the disk is an ext4 image that loses unsynced writes at power-off (see `disk-image.ts`). The host can
   * access the files in such an image only through `hostPath`.
   */
  readonly losesUnsyncedWrites: boolean;
}

export class Machine {
  readonly name: string;
  readonly address: string;
  readonly #options: MachineOptions;

  constructor(options: MachineOptions) {
    this.name = options.name;
    this.address = addressOf(options.index);
    this.#options = options;
  }

  get isOn(): boolean {
    return this.#first() !== undefined;
  }

  /** The file with the first process's output. Programs started by `daemon` log to the machine's /var/log. */
  get consoleFile(): string {
    return join(this.#options.folder, 'console.log');
  }

  /** Starts the machine with its existing disk, or with a new one. */
  async powerOn(): Promise<void> {
    if (this.isOn) return;
    const { folder, root, init, set, index, hostFolders } = this.#options;
    await this.#makeDisk();
    makeCgroups(this.#cgroup);
    const cgroups = machineCgroups(this.#cgroup);
    rmSync(this.#firstFile, { force: true });
    const shared = [
      ...cgroups.flatMap((cgroup) => [cgroup.folder, cgroup.place, 'rw']),
      ...hostFolders.flatMap((path) => [path, path, 'ro']),
    ];
    const log = openSync(this.consoleFile, 'a');
    const namespaces = ['--fork', '--pid', '--mount', '--uts', '--ipc', '--net', '--cgroup'];
    const boot = ['unshare', ...namespaces, 'sh', bootScript, folder, root, init || 'wait', ...shared];
    const child = spawn('sh', ['-c', joinCgroups, 'sh', ...cgroups.map((cgroup) => cgroup.folder), '--', ...boot], {
      detached: true,
      stdio: ['ignore', log, log],
    });
    closeSync(log);
    child.unref();
    let hasEnded = false;
    child.once('exit', () => {
      hasEnded = true;
    });
    const deadline = performance.now() + bootTimeoutMs;
    const hasStarted = () => existsSync(`/proc/${this.#first()}/root/run/started`);
    while (!hasStarted()) {
      if (hasEnded || performance.now() > deadline) {
        throw new Error(`${this.name} did not start: ${readFileSync(this.consoleFile, 'utf8').slice(-2000)}`);
      }
      await new Promise((done) => setTimeout(done, 10));
    }
    await connectMachine(set, this.name, index, this.#first()!);
    if ((await this.run('test', '-x', '/etc/rc.local')).code === 0) await this.daemon('rc.local', '/etc/rc.local');
  }

  /**
   * Kills all processes at once. The disk is kept, but with `losesUnsyncedWrites` it loses the writes that were not
   * synced. `moment` is called once the cut is prepared, and the power goes as soon as its promise resolves.
   */
  async powerOff(moment: () => Promise<unknown> = async () => undefined): Promise<void> {
    const first = this.#first();
    const isImage = existsSync(this.#image);
    try {
      await (first && isImage ? cutDiskImage(this.#image, first, moment) : moment());
    } finally {
      this.#kill();
    }
    // The first process exits last. Once it is gone, the machine has no processes or mounts.
    while (this.#first()) await new Promise((done) => setTimeout(done, 5));
    await removeCgroups(this.#cgroup);
    await (isImage ? releaseDiskImage(this.#image) : detachLoopDevices(join(this.#disk, 'lib/trimast')));
  }

  /** Powers the machine off and deletes its disk, so that the next start is a fresh machine. */
  async burn(): Promise<void> {
    await this.powerOff();
    for (const path of [this.#disk, this.#image]) rmSync(path, { recursive: true, force: true });
  }

  /** Limits the whole machine's memory until it is powered off. /proc/meminfo still shows the host's memory. */
  limitMemory(bytes: number): void {
    const file = machineCgroups(this.#cgroup)
      .flatMap(({ folder }) => [join(folder, 'memory.max'), join(folder, 'memory.limit_in_bytes')])
      .find(existsSync);
    if (!file) throw new Error('this host has no memory cgroup controller');
    writeFileSync(file, String(bytes));
  }

  /** The host path of the machine's network namespace. Valid while the machine is on. */
  get networkNamespace(): string {
    return `/proc/${this.#first()}/ns/net`;
  }

  /** Returns the host path of a path in the machine, for cheap polling. Valid while the machine is on. */
  hostPath(path: string): string {
    return `/proc/${this.#first()}/root${path}`;
  }

  /** Disconnects the network without closing any connection. */
  unplug(): Promise<void> {
    return setCable(this.#options.set, this.name, 'down');
  }
  plugIn(): Promise<void> {
    return setCable(this.#options.set, this.name, 'up');
  }

  /** Runs a command in the machine. A non-zero exit code is returned, not thrown. */
  run(...command: string[]): Promise<Output> {
    return this.runWith('', ...command);
  }

  async runWith(input: string, ...command: string[]): Promise<Output> {
    const [program, ...args] = this.entering(command);
    return run(program!, args, input);
  }

  /**
   * Runs a command in the machine and returns its standard output.
   * @throws Error with the command's output if it fails
   */
  async must(...command: string[]): Promise<string> {
    return succeeded([`${this.name}:`, ...command], await this.run(...command));
  }

  /** Starts a background program. Its output goes to /var/log/NAME.log. */
  async daemon(name: string, ...command: string[]): Promise<void> {
    await this.must(
      'sh',
      '-c',
      'log=/var/log/$1.log; shift; setsid "$@" >>"$log" 2>&1 </dev/null &',
      'sh',
      name,
      ...command,
    );
  }

  readFile(path: string): Promise<string> {
    return this.must('cat', path);
  }

  async writeFile(path: string, text: string): Promise<void> {
    const command = ['sh', '-c', 'mkdir -p "$(dirname "$1")" && cat >"$1"', 'sh', path];
    succeeded([`${this.name}:`, ...command], await this.runWith(text, ...command));
  }

  /**
   * Returns the host command that runs `command` in this machine.
   * @throws Error if the machine is off
   */
  entering(command: readonly string[]): string[] {
    const first = this.#first();
    if (!first) throw new Error(`${this.name} is off`);
    const namespaces = ['--mount', '--uts', '--ipc', '--net', '--pid', '--cgroup'];
    const enter = [
      'nsenter',
      '--target',
      String(first),
      ...namespaces,
      'env',
      '-i',
      `TERM=${process.env.TERM ?? 'dumb'}`,
    ];
    return ['sh', '-c', joinCgroups, 'sh', ...entrances(this.#cgroup), '--', ...enter, ...environment, ...command];
  }

  get #cgroup(): string {
    return `${this.#options.set}-${this.name}`;
  }
  get #disk(): string {
    return join(this.#options.folder, 'disk');
  }
  get #image(): string {
    return `${this.#disk}.img`;
  }
  /** The file with the PID and start time of the first process. */
  get #firstFile(): string {
    return join(this.#options.folder, 'first');
  }

  /** Returns the host PID of the first process while it runs. The start time guards against PID reuse. */
  #first(): number | undefined {
    try {
      const [pid, startTicks] = readFileSync(this.#firstFile, 'utf8').trim().split(' ');
      const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
      return stat.slice(stat.lastIndexOf(')') + 2).split(' ')[19] === startTicks ? Number(pid) : undefined;
    } catch {
      // The machine was never started, or has stopped.
      return undefined;
    }
  }

  #kill(): void {
    const first = this.#first();
    try {
      if (first) process.kill(first, 'SIGKILL');
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
    }
  }

  async #makeDisk(): Promise<void> {
    const { folder, root, name, hosts } = this.#options;
    mkdirSync(join(folder, 'root'), { recursive: true });
    if (existsSync(this.#disk)) return;
    const making = `${this.#disk}.new`;
    rmSync(making, { recursive: true, force: true });
    const etc = join(making, 'changes/etc');
    for (const path of [etc, join(making, 'work')]) mkdirSync(path, { recursive: true });
    await must('cp', ['-a', join(root, 'var/lib'), join(making, 'lib')]);
    const files = {
      hostname: name,
      hosts,
      // Lookups fail immediately, unless a test runs a DNS server at the gateway.
      'resolv.conf': `nameserver ${gateway}`,
      'machine-id': randomUUID().replaceAll('-', ''),
    };
    for (const [file, text] of Object.entries(files)) writeFileSync(join(etc, file), `${text}\n`);
    if (this.#options.losesUnsyncedWrites) {
      await makeDiskImage(this.#image, making);
      rmSync(making, { recursive: true });
      mkdirSync(making);
    }
    renameSync(making, this.#disk);
  }
}
