/** Runs three etcd members on 127.0.0.1, in a temporary directory. */
import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePort } from '../../../src/lib/testing/free-port.ts';

export interface RunningEtcd {
  readonly endpoints: string;
  /** The TLS flags for clients such as `benchmark` and `etcdctl`. */
  readonly tls: readonly string[];
  readonly names: readonly string[];
  readonly pids: readonly number[];
  /** Returns the name of the leader, and throws if there is none. It works only for a cluster without TLS. */
  leader(): Promise<string>;
  /** Kills the member with SIGKILL. */
  kill(name: string): Promise<void>;
  /** Starts the member with its existing data. */
  start(name: string): void;
  stop(): Promise<void>;
}

interface TlsFiles {
  readonly caFile: string;
  readonly certFile: string;
  readonly keyFile: string;
}

/**
 * `files` enables mutual TLS for peers and clients. All use this one certificate, which must be valid for 127.0.0.1.
 */
export async function startEtcd(binary: string, files?: TlsFiles, flags: readonly string[] = []): Promise<RunningEtcd> {
  const dir = mkdtempSync(join(tmpdir(), 'etcd-reference-'));
  const ports = await Promise.all(Array.from({ length: 6 }, () => freePort('127.0.0.1')));
  const names = ['master-1', 'master-2', 'master-3'];
  const url = (index: number) => `${files ? 'https' : 'http'}://127.0.0.1:${ports[index]}`;
  const cluster = names.map((name, index) => `${name}=${url(3 + index)}`).join(',');
  const tlsFlags = ['', 'peer-'].flatMap((kind) =>
    files
      ? [
          ...[`--${kind}cert-file`, files.certFile, `--${kind}key-file`, files.keyFile],
          ...[`--${kind}trusted-ca-file`, files.caFile, `--${kind}client-cert-auth`],
        ]
      : [],
  );
  const children = new Map<string, ChildProcess>();
  const start = (name: string) => {
    const index = names.indexOf(name);
    const args = [
      ...['--name', name, '--data-dir', join(dir, name), '--log-level', 'fatal'],
      ...['--listen-client-urls', url(index), '--advertise-client-urls', url(index)],
      ...['--listen-peer-urls', url(3 + index), '--initial-advertise-peer-urls', url(3 + index)],
      ...['--initial-cluster', cluster],
      ...tlsFlags,
      ...flags,
    ];
    children.set(name, spawn(binary, args, { stdio: 'ignore' }));
  };
  const kill = async (name: string) => {
    const child = children.get(name)!;
    if (child.exitCode !== null || child.signalCode !== null) return;
    const exited = new Promise((resolve) => child.once('exit', resolve));
    child.kill('SIGKILL');
    await exited;
  };
  for (const name of names) start(name);
  return {
    endpoints: names.map((_, index) => url(index)).join(','),
    tls: files ? [`--cacert=${files.caFile}`, `--cert=${files.certFile}`, `--key=${files.keyFile}`] : [],
    names,
    get pids() {
      return [...children.values()].map(({ pid }) => pid!);
    },
    async leader() {
      const found = await Promise.all(names.map((_, index) => isLeader(url(index))));
      const leader = names.find((_, index) => found[index]);
      if (leader === undefined) throw new Error('no member of etcd leads');
      return leader;
    },
    kill,
    start,
    async stop() {
      await Promise.all(names.map(kill));
      rmSync(dir, { recursive: true, force: true });
    },
  };
}

/** Queries the JSON gateway. Works only without TLS. */
async function isLeader(url: string): Promise<boolean> {
  const response = await fetch(`${url}/v3/maintenance/status`, { method: 'POST', body: '{}' });
  const { header, leader } = (await response.json()) as { header?: { member_id: string }; leader?: string };
  return leader !== undefined && header?.member_id === leader;
}
