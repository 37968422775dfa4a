/**
 * Runs PostgreSQL servers on 127.0.0.1 under Patroni, which records the primary through the etcd API. Each server has
 * its own data directory. Needs the Debian packages `postgresql`, `patroni`, `python3-etcd` and `python3-idna`, and the
 * user `postgres`.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import {
  chmodSync,
  chownSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { freePort } from '../../../src/lib/testing/free-port.ts';

export interface PatroniTools {
  readonly patroni: string;
  /** PostgreSQL's binary directory. */
  readonly binDir: string;
  /** The user that runs the servers, because PostgreSQL refuses to run as root. */
  readonly uid: number;
  readonly gid: number;
}

/** The `etcd3` section of Patroni's configuration. */
export interface EtcdSection {
  readonly hosts: readonly string[];
  readonly protocol: 'http' | 'https';
  readonly caFile?: string;
  readonly certFile?: string;
  readonly keyFile?: string;
}

/** Returns the tools, or a description of what is missing. */
export function findPatroni(): PatroniTools | string {
  const patroni = (process.env.PATH ?? '').split(':').find((folder) => existsSync(join(folder, 'patroni')));
  const [version] = existsSync('/usr/lib/postgresql') ? readdirSync('/usr/lib/postgresql').sort().reverse() : [];
  const binDir = `/usr/lib/postgresql/${version}/bin`;
  const [, uid, gid] = /^postgres:[^:]*:(\d+):(\d+):/m.exec(readFileSync('/etc/passwd', 'utf8')) ?? [];
  if (patroni === undefined) return 'no patroni on PATH';
  if (!existsSync(join(binDir, 'initdb')) || uid === undefined) return 'no PostgreSQL server';
  return { patroni: join(patroni, 'patroni'), binDir, uid: Number(uid), gid: Number(gid) };
}

export class PatroniServer {
  readonly name: string;
  readonly folder: string;
  readonly port: number;
  readonly #tools: PatroniTools;
  #process: ChildProcess | undefined;

  private constructor(tools: PatroniTools, root: string, name: string, port: number) {
    this.#tools = tools;
    this.name = name;
    this.folder = join(root, name);
    this.port = port;
  }

  /** Configures a server without starting it. `root` must be accessible to all users. */
  static async create(tools: PatroniTools, root: string, name: string, etcd: EtcdSection): Promise<PatroniServer> {
    const [port, restPort] = [await freePort('127.0.0.1'), await freePort('127.0.0.1')];
    const server = new PatroniServer(tools, root, name, port);
    const own = (path: string) => chownSync(path, tools.uid, tools.gid);
    mkdirSync(server.folder, { mode: 0o700 });
    own(server.folder);
    const files = Object.entries({ cacert: etcd.caFile, cert: etcd.certFile, key: etcd.keyFile }).flatMap(
      ([field, file]) => {
        if (file === undefined) return [];
        const copy = join(server.folder, field);
        copyFileSync(file, copy);
        chmodSync(copy, 0o600);
        own(copy);
        return [[field, copy] as const];
      },
    );
    const users = Object.fromEntries(
      ['superuser', 'replication', 'rewind'].map((role) => [
        role,
        { username: role === 'superuser' ? 'postgres' : role, password: 'for this test' },
      ]),
    );
    const config = {
      scope: 'e2e',
      name,
      restapi: { listen: `127.0.0.1:${restPort}`, connect_address: `127.0.0.1:${restPort}` },
      etcd3: { hosts: etcd.hosts, protocol: etcd.protocol, ...Object.fromEntries(files) },
      bootstrap: {
        // Short intervals, for fast failovers. A `ttl` of 20 is the least that Patroni accepts.
        dcs: { ttl: 20, loop_wait: 3, retry_timeout: 5, postgresql: { use_pg_rewind: true } },
        initdb: [{ encoding: 'UTF8' }, 'data-checksums'],
      },
      postgresql: {
        listen: `127.0.0.1:${port}`,
        connect_address: `127.0.0.1:${port}`,
        data_dir: join(server.folder, 'data'),
        bin_dir: tools.binDir,
        authentication: users,
        parameters: { unix_socket_directories: server.folder, shared_buffers: '16MB' },
        pg_hba: ['local all all trust', 'host all all 127.0.0.1/32 trust', 'host replication all 127.0.0.1/32 trust'],
        remove_data_directory_on_diverged_timelines: true,
      },
    };
    // JSON is valid YAML.
    const configFile = join(server.folder, 'patroni.yml');
    writeFileSync(configFile, JSON.stringify(config, null, 2));
    own(configFile);
    return server;
  }

  start(): void {
    const { patroni, uid, gid } = this.#tools;
    const log = openSync(this.#log, 'a');
    const env = { PATH: process.env.PATH, HOME: this.folder, LANG: 'C.UTF-8' };
    this.#process = spawn(patroni, [join(this.folder, 'patroni.yml')], {
      ...{ uid, gid, env, cwd: this.folder },
      stdio: ['ignore', log, log],
    });
  }

  /** The current size of Patroni's log in bytes. */
  get logged(): number {
    return statSync(this.#log).size;
  }

  /** Whether Patroni has logged a healthy check of etcd after the log offset `logged`. */
  isContentSince(logged: number): boolean {
    return readFileSync(this.#log).subarray(logged).includes('INFO: no action. ');
  }

  /** Kills Patroni and PostgreSQL together, like a power failure. */
  async kill(): Promise<void> {
    const patroni = this.#process;
    if (patroni?.pid === undefined || patroni.exitCode !== null || patroni.signalCode !== null) return;
    const exited = new Promise((resolve) => patroni.once('exit', resolve));
    const postmaster = this.#postmaster();
    const all = [patroni.pid, ...(postmaster === undefined ? [] : [postmaster, ...childrenOf(postmaster)])];
    for (const pid of all) {
      try {
        process.kill(pid, 'SIGKILL');
      } catch {
        // The process has already exited.
      }
    }
    await exited;
  }

  get #log(): string {
    return join(this.folder, 'patroni.log');
  }

  #postmaster(): number | undefined {
    const file = join(this.folder, 'data', 'postmaster.pid');
    const pid = existsSync(file) ? Number(readFileSync(file, 'utf8').split('\n')[0]) : 0;
    // The PID file outlives a killed server, and its PID may have been reused.
    const isOurs =
      pid > 0 && existsSync(`/proc/${pid}`) && readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes(this.folder);
    return isOurs ? pid : undefined;
  }
}

function childrenOf(pid: number): number[] {
  const file = `/proc/${pid}/task/${pid}/children`;
  return existsSync(file) ? readFileSync(file, 'utf8').trim().split(' ').filter(Boolean).map(Number) : [];
}
