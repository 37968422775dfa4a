/** Kills members of an etcd and databases that Patroni leads by it, in turn, and tells what the databases said meanwhile. */
import { waitFor } from '../../support/cluster.ts';
import type { EtcdSection, PatroniTools } from './patroni.ts';
import { PatroniCluster } from './patroni-cluster.ts';

const contentTimeoutMs = 90_000;

/** The etcd that Patroni uses, or what takes its place. */
export interface KillableStore {
  readonly etcd: EtcdSection;
  readonly members: readonly string[];
  /** Of the member that leads. */
  leader(): Promise<string>;
  kill(name: string): Promise<void>;
  start(name: string): Promise<void>;
}

/** Again and again, each healed before the next: members of the store, and databases. */
const turns = ['leader', 'primary', 'follower', 'primary', 'leader', 'replica'] as const;

export interface Kill {
  readonly turn: (typeof turns)[number];
  /**
   * After the kill of a primary: until another one takes writes. Of a member of the store: until every Patroni has asked the store and found
   * everything in order. Of a replica: until a row is written.
   */
  readonly ms: number;
  /** New timelines: one for each primary that took over, or gave up and took over again. */
  readonly promotions: number;
}

export interface KillsResult {
  readonly kills: readonly Kill[];
  readonly samples: number;
  /** Who took themselves for the primary at the same time. */
  readonly conflicts: readonly (readonly string[])[];
  readonly written: number;
  /** What the databases have of it in the end. */
  readonly rows: number;
}

export async function killInTurn(
  tools: PatroniTools,
  folder: string,
  store: KillableStore,
  count: number,
  onKill: (kill: Kill) => void,
): Promise<KillsResult> {
  const databases = await PatroniCluster.start(tools, folder, store.etcd);
  try {
    const kills: Kill[] = [];
    while (kills.length < count) {
      const turn = turns[kills.length % turns.length]!;
      // Replication is asynchronous: what is written last may be lost with its primary, and nobody promised otherwise.
      const primary = await databases.write();
      await databases.sameRows();
      const timeline = await databases.timeline();
      const isDatabase = turn === 'primary' || turn === 'replica';
      const ms = await (isDatabase ? killDatabase(databases, primary, turn) : killMember(databases, store, turn));
      await databases.waitForReplicas();
      const kill = { turn, ms: Math.round(ms), promotions: (await databases.timeline()) - timeline };
      kills.push(kill);
      onKill(kill);
    }
    const rows = await databases.sameRows();
    const { samples, conflicts } = databases.primaries;
    return { kills, samples, conflicts, written: databases.written, rows };
  } finally {
    await databases.stop();
  }
}

async function killDatabase(databases: PatroniCluster, primary: string, role: 'primary' | 'replica'): Promise<number> {
  const victim = [...databases.servers.values()].find(({ name }) => (name === primary) === (role === 'primary'))!;
  const startedMs = performance.now();
  await victim.kill();
  if (role === 'primary') await databases.waitForOtherPrimary(primary);
  await databases.write();
  const ms = performance.now() - startedMs;
  victim.start();
  return ms;
}

async function killMember(databases: PatroniCluster, store: KillableStore, role: 'leader' | 'follower') {
  const leader = await waitFor('a leader of the store', () => store.leader());
  const member = role === 'leader' ? leader : store.members.find((name) => name !== leader)!;
  const logged = [...databases.servers.values()].map((server) => [server, server.logged] as const);
  const startedMs = performance.now();
  await store.kill(member);
  await waitFor(
    'every Patroni to be content',
    async () => logged.every(([server, before]) => server.isContentSince(before)),
    contentTimeoutMs,
  );
  const ms = performance.now() - startedMs;
  await databases.write();
  await store.start(member);
  return ms;
}
