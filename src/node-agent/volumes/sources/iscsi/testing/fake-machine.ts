/** A fake host with open-iscsi and targets, as seen through `iscsiadm`, /sys and /dev. Disks are regular files. */
import { mkdir, readdir, rm, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Machine } from '../index.ts';
import type { Login } from '../sessions.ts';

const DISK_BYTES = 4 * 1024 * 1024;

export class FakeMachine implements Machine {
  readonly sys: string;
  readonly dev: string;
  isMultipath = false;
  /** The arguments of every `iscsiadm` call, one line each. */
  readonly asked: string[] = [];
  /** The records in open-iscsi's database, with their settings: one for each portal of a target. */
  readonly records = new Map<string, Record<string, string>>();
  readonly interfaces = new Set(['default']);
  /** The exit code with which a login fails, by portal. */
  readonly refusals = new Map<string, number>();
  /**
   * The number of `iscsiadm` calls that will still run. Later calls never return, which simulates the agent's death.
   */
  commandsLeft = Number.POSITIVE_INFINITY;
  #onDeath = () => {};
  /** The LUN of every disk. */
  lun = 0;
  #sessions = 0;

  constructor(folder: string) {
    this.sys = join(folder, 'sys');
    this.dev = join(folder, 'dev');
  }

  async open(): Promise<void> {
    await mkdir(join(this.sys, 'class/iscsi_session'), { recursive: true });
    await mkdir(this.dev, { recursive: true });
  }

  hasMultipath = async () => this.isMultipath;

  readonly iscsiadm = async (args: readonly string[]): Promise<string> => {
    if (this.commandsLeft-- <= 0) {
      this.#onDeath();
      return new Promise(() => {});
    }
    this.asked.push(args.join(' '));
    const option = (name: string) => args[args.indexOf(name) + 1] ?? '';
    if (option('-m') === 'session') {
      if (args.includes('--logout')) await rm(this.#session(Number(option('-r'))), { recursive: true });
      return '';
    }
    if (option('-m') === 'iface') return this.#interface(option('-I'), option('-o'));
    const login = { target: option('-T'), portal: option('-p'), interface: option('-I') };
    const key = `${login.target} ${login.portal}`;
    if (option('-o') === 'new') this.records.set(key, { interface: login.interface });
    else if (this.records.get(key)?.interface !== login.interface) throw exit(21);
    else if (args.includes('--login')) await this.logIn(login);
    else if (option('-o') === 'delete') this.records.delete(key);
    else for (const [i, arg] of args.entries()) if (arg === '-n') this.records.get(key)![args[i + 1]!] = args[i + 3]!;
    return '';
  };

  /** Resolves when the agent dies. */
  async death(): Promise<void> {
    return new Promise((resolve) => (this.#onDeath = resolve));
  }

  async sessions(): Promise<string[]> {
    return readdir(join(this.sys, 'class/iscsi_session'));
  }

  async logIn({ target, portal, interface: name }: Login): Promise<void> {
    const refusal = this.refusals.get(portal);
    if (refusal !== undefined) throw exit(refusal);
    const id = ++this.#sessions;
    const [session, connection] = [this.#session(id), join(this.sys, `class/iscsi_connection/connection${id}:0`)];
    const disk = `sd${String.fromCharCode(96 + id)}`;
    const block = join(session, `device/target${id}:0:0/${id}:0:0:${this.lun}/block`, disk);
    await mkdir(block, { recursive: true });
    await mkdir(connection, { recursive: true });
    const [, host, port] = /^\[?(.*?)\]?:(\d+)$/.exec(portal)!;
    for (const [file, text] of [
      [join(connection, 'persistent_address'), host],
      [join(connection, 'persistent_port'), port],
      [join(session, 'ifacename'), name],
      [join(session, 'state'), 'LOGGED_IN'],
      [join(session, 'targetname'), target],
    ] as const)
      await writeFile(file, `${text}\n`);
    await writeFile(join(this.dev, disk), '');
    await truncate(join(this.dev, disk), DISK_BYTES);
  }

  /** Combines disks into one multipath device, as multipathd does. */
  async joinDisks(name: string, disks: readonly string[]): Promise<void> {
    await mkdir(join(this.sys, 'class/block', name, 'dm'), { recursive: true });
    await writeFile(join(this.sys, 'class/block', name, 'dm/uuid'), 'mpath-1\n');
    for (const disk of disks) await mkdir(join(this.sys, 'class/block', disk, 'holders', name), { recursive: true });
    await writeFile(join(this.dev, name), '');
    await truncate(join(this.dev, name), DISK_BYTES);
  }

  #session(id: number): string {
    return join(this.sys, `class/iscsi_session/session${id}`);
  }

  #interface(name: string, operation: string): string {
    if (operation === 'new') this.interfaces.add(name);
    else if (!this.interfaces.has(name)) throw exit(7);
    else if (operation === 'delete') this.interfaces.delete(name);
    return 'iface.iscsi_ifacename = default\niface.transport_name = tcp\niface.ipaddress = <empty>\n';
  }
}

function exit(code: number): Error {
  return Object.assign(new Error('Command failed: iscsiadm ... -v a-password'), { code, stderr: '' });
}
