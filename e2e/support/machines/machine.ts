/** One machine: a disk that stays, and processes in namespaces of their own that end together when its power goes. */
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
  // These machines reach no registry. A test of add-ons loads their images and unsets this.
  'TRIMAST_ADDONS=none',
];
/** `sh -c` with this: CGROUP... -- COMMAND... */
const joinCgroups = 'while [ "$1" != -- ]; do echo $$ >"$1/cgroup.procs"; shift; done; shift; exec "$@"';
const bootTimeoutMs = 30_000;

export interface MachineOptions {
  /** Everything of this machine on the host. */
  readonly folder: string;
  readonly name: string;
  /** From 1. */
  readonly index: number;
  /** Names the network's namespace and the cgroups. */
  readonly set: string;
  /** A Debian root folder, never written to. */
  readonly root: string;
  /** The first process; empty: one that only waits. */
  readonly init: string;
  /** Folders of the host, seen in the machine under the same path and not to be changed there. */
  readonly hostFolders: readonly string[];
  /** Text of /etc/hosts. */
  readonly hosts: string;
  /** Its disk is an image (`disk-image.ts`), which the host cannot look into. */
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

  /** What the first process printed; that of `daemon` is in the machine's own /var/log. */
  get consoleFile(): string {
    return join(this.#options.folder, 'console.log');
  }

  /** Starts it with the disk that it has, or with a new one. */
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

  /** Everything in it is killed at once; the disk stays, less unsynced writes if it is an image. */
  async powerOff(): Promise<void> {
    const first = this.#first();
    const isImage = existsSync(this.#image);
    try {
      if (first && isImage) await cutDiskImage(this.#image, first);
    } finally {
      this.#kill();
    }
    // The first process goes last: when it is gone, nothing of the machine runs or is mounted.
    while (this.#first()) await new Promise((done) => setTimeout(done, 5));
    await removeCgroups(this.#cgroup);
    await (isImage ? releaseDiskImage(this.#image) : detachLoopDevices(join(this.#disk, 'lib/trimast')));
  }

  /** Off, and everything lost: the next start begins with an empty machine. */
  async burn(): Promise<void> {
    await this.powerOff();
    for (const path of [this.#disk, this.#image]) rmSync(path, { recursive: true, force: true });
  }

  /** For everything in the machine, until it is powered off. /proc/meminfo still shows the host's memory. */
  limitMemory(bytes: number): void {
    const file = machineCgroups(this.#cgroup)
      .flatMap(({ folder }) => [join(folder, 'memory.max'), join(folder, 'memory.limit_in_bytes')])
      .find(existsSync);
    if (!file) throw new Error('this host has no memory cgroup controller');
    writeFileSync(file, String(bytes));
  }

  /** A path on the host, while the machine is on. */
  get networkNamespace(): string {
    return `/proc/${this.#first()}/ns/net`;
  }

  /** The network cable: pulled out, neither side is told by the other. */
  unplug(): Promise<void> {
    return setCable(this.#options.set, this.name, 'down');
  }
  plugIn(): Promise<void> {
    return setCable(this.#options.set, this.name, 'up');
  }

  /** Never rejects for an exit code. */
  run(...command: string[]): Promise<Output> {
    return this.runWith('', ...command);
  }

  async runWith(input: string, ...command: string[]): Promise<Output> {
    const [program, ...args] = this.entering(command);
    return run(program!, args, input);
  }

  /** @throws Error with all that was printed when it fails. */
  async must(...command: string[]): Promise<string> {
    return succeeded([`${this.name}:`, ...command], await this.run(...command));
  }

  /** Starts a program that goes on; what it prints is in /var/log/NAME.log. */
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

  /** The command of the host that runs `command` in this machine. @throws Error when it is off */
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
  /** Process id and start time of the first process. */
  get #firstFile(): string {
    return join(this.#options.folder, 'first');
  }

  /** Its host id, while it runs: another process may have the same number later. */
  #first(): number | undefined {
    try {
      const [pid, startTicks] = readFileSync(this.#firstFile, 'utf8').trim().split(' ');
      const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
      return stat.slice(stat.lastIndexOf(')') + 2).split(' ')[19] === startTicks ? Number(pid) : undefined;
    } catch {
      // It was never on, or has ended.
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
      // Nobody answers there, and says so at once.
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
