/**
 * For tests: members of one cluster in this process, over real TLS on the loopback interface and real disks,
 * replicating a list of strings.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createLogger, silentLogger } from '../lib/logger.ts';
import { freePort } from '../lib/testing/free-port.ts';
import { ownHost } from '../lib/testing/own-host.ts';
import { startRaftNode } from './index.ts';
import { createTestCa } from './test-certificates.ts';
import type { PeerTls } from './transport/channel.ts';
import type { CommittedEntry, Leadership, RaftNode, RaftNodeOptions, RaftPeer, StateMachine } from './types.ts';

export class ListMachine implements StateMachine<number> {
  items: string[] = [];
  restoredFrom = 0;
  snapshots = 0;
  #watchers = new Set<() => void>();

  apply({ command }: CommittedEntry): number {
    if (command.length > 0) this.items.push(Buffer.from(command).toString());
    return this.items.length;
  }

  /** Treats a command that starts with `*` as compressed from 1 MiB. */
  bytesOf(command: Uint8Array): number {
    return command[0] === 0x2a ? 1 << 20 : command.length;
  }

  applied(): void {
    for (const watcher of this.#watchers) watcher();
  }

  snapshot(): Iterable<Uint8Array> {
    this.snapshots++;
    const items = this.items.slice();
    return items.length === 0 ? [] : [Buffer.from(JSON.stringify(items))];
  }

  async restore(chunks: AsyncIterable<Uint8Array>, index: number): Promise<void> {
    const parts: Uint8Array[] = [];
    for await (const chunk of chunks) parts.push(Buffer.from(chunk));
    this.items = parts.length === 0 ? [] : (JSON.parse(Buffer.concat(parts).toString()) as string[]);
    this.restoredFrom = index;
    this.applied();
  }

  /** Resolves when the condition holds; checked after every batch. */
  until(condition: (items: readonly string[]) => boolean): Promise<void> {
    return new Promise((resolve) => {
      const check = () => {
        if (!condition(this.items)) return;
        this.#watchers.delete(check);
        resolve();
      };
      this.#watchers.add(check);
      check();
    });
  }
}

export interface TestMember {
  readonly node: RaftNode<number>;
  readonly machine: ListMachine;
}

export class TestCluster {
  readonly dir: string;
  readonly members = new Map<number, TestMember>();
  readonly fatal: Error[] = [];
  readonly peers: RaftPeer[] = [];
  readonly tls = new Map<number, PeerTls>();
  readonly #options: Partial<RaftNodeOptions>;
  readonly #ca: Awaited<ReturnType<typeof createTestCa>>;
  #initialSize = 0;

  private constructor(
    options: Partial<RaftNodeOptions>,
    dir: string,
    ca: Awaited<ReturnType<typeof createTestCa>>,
    size: number,
  ) {
    this.#options = options;
    this.dir = dir;
    this.#ca = ca;
    this.#initialSize = size;
  }

  static async create(size: number, options: Partial<RaftNodeOptions> = {}): Promise<TestCluster> {
    const dir = mkdtempSync(join(tmpdir(), 'trimast-raft-'));
    const cluster = new TestCluster(options, dir, await createTestCa(join(dir, 'tls')), size);
    for (let id = 1; id <= size; id++) await cluster.announce(id);
    return cluster;
  }

  /** Assigns a member an address and a certificate. A member beyond the initial size starts in join mode. */
  async announce(id: number): Promise<RaftPeer> {
    const peer = { id, name: `m${id}`, address: `${ownHost}:${await freePort()}` };
    this.peers[id - 1] = peer;
    this.tls.set(id, await this.#ca.issue(`m${id}`, 'trimast:masters'));
    return peer;
  }

  async start(id: number): Promise<TestMember> {
    const machine = new ListMachine();
    const options: RaftNodeOptions = {
      clusterId: 'test',
      memberId: id,
      members: id > this.#initialSize ? [this.peers[id - 1]!] : this.peers.slice(0, this.#initialSize),
      join: id > this.#initialSize,
      dataDir: join(this.dir, `m${id}`),
      listen: { host: ownHost, port: Number(this.peers[id - 1]!.address.split(':')[1]) },
      tls: this.tls.get(id)!,
      onFatal: (error) => this.fatal.push(error),
      ...this.#options,
    };
    const node = await startRaftNode(
      options,
      machine,
      process.env.RAFT_TEST_LOG ? createLogger(`m${id}`) : silentLogger,
    );
    const member = { node, machine };
    this.members.set(id, member);
    return member;
  }

  async startAll(): Promise<void> {
    await Promise.all(this.peers.slice(0, this.#initialSize).map(({ id }) => this.start(id)));
  }

  async stop(id: number): Promise<void> {
    await this.members.get(id)?.node.stop();
    this.members.delete(id);
  }

  /** Resolves with the leader's ID once a running member is the leader. */
  leader(): Promise<number> {
    return new Promise((resolve) => {
      const ends: (() => void)[] = [];
      const settle = (id: number) => {
        for (const end of ends) end();
        resolve(id);
      };
      for (const [id, { node }] of this.members) {
        if (node.leadership().isLeader) return settle(id);
        ends.push(node.onLeadership(({ isLeader }: Leadership) => isLeader && settle(id)));
      }
    });
  }

  /** Resolves with the current leader. */
  async leading(): Promise<TestMember> {
    return this.members.get(await this.leader())!;
  }

  /** Returns a running member other than the leader. */
  follower(leaderId: number): TestMember {
    for (const [id, member] of this.members) if (id !== leaderId) return member;
    throw new Error('no follower is running');
  }

  async close(): Promise<void> {
    await Promise.all([...this.members.keys()].map((id) => this.stop(id)));
    rmSync(this.dir, { recursive: true, force: true });
  }
}
