/** A QEMU virtual machine in the closed network of a machine set. Commands reach it over SSH. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdirSync, openSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import type { MachineSet } from '../machines/machine-set.ts';
import { must, type Output, run, succeeded } from '../machines/run.ts';
import { type GuestImage, guestAddress, guestName } from './image.ts';

const tap = 'guest-tap';
const bootTimeoutMs = 15 * 60_000;
const bootPollMs = 2_000;
const bootIdFile = '/proc/sys/kernel/random/boot_id';
const kernelArguments = [
  ...['root=/dev/vda', 'ro', 'console=ttyS0'],
  // These save time in emulation. With random addresses, QEMU would translate the libraries again for each process.
  ...['mitigations=off', 'cryptomgr.notests', 'norandmaps'],
  'systemd.default_device_timeout_sec=600',
];

export class Guest {
  readonly name = guestName;
  readonly address = guestAddress;
  readonly #folder: string;
  readonly #image: GuestImage;
  readonly #network: MachineSet;
  #qemu: ChildProcess | undefined;

  private constructor(folder: string, image: GuestImage, network: MachineSet) {
    this.#folder = folder;
    this.#image = image;
    this.#network = network;
  }

  /** Creates a guest that is still off. Its disk in `folder` holds only the changes to `image`. */
  static async create(folder: string, image: GuestImage, network: MachineSet): Promise<Guest> {
    mkdirSync(folder);
    await must('qemu-img', ['create', '-f', 'qcow2', '-F', 'raw', '-b', image.disk, join(folder, 'disk')]);
    const links = [`tuntap add ${tap} mode tap`, `link set ${tap} master lan up`];
    await must('ip', ['-n', network.id, '-batch', '-'], links);
    return new Guest(folder, image, network);
  }

  /** Starts QEMU, and waits until the guest accepts commands. */
  async powerOn(): Promise<void> {
    const qemu = [
      ...['qemu-system-x86_64', ...(await processorOptions()), '-m', '3G'],
      ...['-nodefaults', '-display', 'none', '-serial', 'stdio', '-device', 'virtio-rng-pci'],
      ...['-kernel', this.#image.kernel, '-initrd', this.#image.initrd, '-append', kernelArguments.join(' ')],
      // The host outlives every kill, so a flush only has to reach the host's page cache.
      ...['-drive', `file=${join(this.#folder, 'disk')},if=virtio,cache=unsafe`],
      ...['-netdev', `tap,id=lan,ifname=${tap},script=no,downscript=no`],
      ...['-device', 'virtio-net-pci,netdev=lan,romfile='],
    ];
    const log = openSync(this.#consoleFile, 'a');
    // QEMU ends with this process, even if that is killed.
    this.#qemu = spawn('setpriv', ['--pdeathsig', 'KILL', ...this.#network.asClient(qemu)], {
      stdio: ['ignore', log, log],
    });
    closeSync(log);
    await once(this.#qemu, 'spawn');
    await this.#waitForBoot();
  }

  /** Reboots through systemd, and waits until the guest accepts commands again. */
  async reboot(): Promise<void> {
    const previous = await this.bootId();
    // The delay lets this connection end before sshd does.
    await this.sh('systemd-run --on-active=2 --timer-property=AccuracySec=1 systemctl reboot');
    await this.#disconnect();
    await this.#waitForBoot(previous);
  }

  /** Sends SIGKILL to QEMU. The guest loses its page cache, and keeps what it has flushed to its disk. */
  async kill(): Promise<void> {
    if (this.#isOn) {
      this.#qemu!.kill('SIGKILL');
      await once(this.#qemu!, 'exit');
    }
    await this.#disconnect();
  }

  /** The kernel's ID of the current boot. */
  bootId(): Promise<string> {
    return this.sh(`cat ${bootIdFile}`);
  }

  /** Runs a shell script as root. A non-zero exit code is returned, not thrown. */
  run(script: string, input = ''): Promise<Output> {
    return run('nsenter', this.#ssh('ssh', this.address, `set -e\n${script}`), input);
  }

  /**
   * Runs a shell script as root, and returns its trimmed standard output.
   * @throws Error with the script's output if it fails
   */
  async sh(script: string, input = ''): Promise<string> {
    return succeeded([`${this.name}:`, script], await this.run(script, input)).trim();
  }

  async upload(hostFile: string, path: string): Promise<void> {
    await must('nsenter', this.#ssh('scp', hostFile, `${this.address}:${path}`));
  }

  /** The end of the output of QEMU and the guest's serial console. */
  get consoleTail(): string {
    return readFileSync(this.#consoleFile, 'utf8').slice(-4000);
  }

  get #consoleFile(): string {
    return join(this.#folder, 'console.log');
  }

  get #isOn(): boolean {
    return this.#qemu?.exitCode === null && this.#qemu.signalCode === null;
  }

  async #waitForBoot(previousBootId?: string): Promise<void> {
    const deadlineMs = performance.now() + bootTimeoutMs;
    while (this.#isOn && performance.now() < deadlineMs) {
      const { code, stdout } = await this.run(`cat ${bootIdFile}`);
      if (code === 0 && stdout.trim() !== previousBootId) return;
      await this.#disconnect();
      await delay(bootPollMs);
    }
    throw new Error(`the guest did not boot: ${this.consoleTail}`);
  }

  /** Closes the connection that commands share, if there is one. */
  async #disconnect(): Promise<void> {
    await run('nsenter', this.#ssh('ssh', '-O', 'exit', this.address));
  }

  /** Returns the arguments for `nsenter` that run an OpenSSH client in the guest's network. */
  #ssh(program: 'ssh' | 'scp', ...args: string[]): string[] {
    const options = [
      ...['User=root', `IdentityFile=${this.#image.sshKey}`, 'IdentitiesOnly=yes', 'BatchMode=yes', 'LogLevel=ERROR'],
      ...['StrictHostKeyChecking=accept-new', `UserKnownHostsFile=${join(this.#folder, 'known-hosts')}`],
      ...['ConnectTimeout=60', 'ServerAliveInterval=30'],
      // A login takes seconds on an emulated CPU, so commands share one.
      ...['ControlMaster=auto', `ControlPath=${join(this.#folder, 'ssh')}`, 'ControlPersist=600'],
    ];
    return this.#network.asClient([program, '-F', 'none', ...options.map((it) => `-o${it}`), ...args]).slice(1);
  }
}

/** Selects KVM if the CPU supports it and QEMU can open it, and emulation otherwise. */
async function processorOptions(): Promise<string[]> {
  // Some sandboxes have a /dev/kvm that opens without hardware support, but cannot run an ordinary kernel.
  const hasHardware = /^flags\b.* (vmx|svm)\b/m.test(readFileSync('/proc/cpuinfo', 'utf8'));
  const probe = ['-accel', 'kvm', '-nodefaults', '-display', 'none', '-S', '-monitor', 'stdio'];
  if (hasHardware && (await run('qemu-system-x86_64', probe, 'quit\n')).code === 0)
    return ['-accel', 'kvm', '-cpu', 'host', '-smp', '2'];
  // QEMU 7.2 can crash the kernel when it emulates several CPUs, and it emulates newer vector instructions slowly.
  // The guest stalls whenever the cache of translated code is full, so that cache gets nearly the largest size.
  return ['-accel', 'tcg,tb-size=2000', '-cpu', 'Westmere', '-smp', '1'];
}
