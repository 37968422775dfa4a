/**
 * Kills, in turn, members of an etcd cluster and the Patroni databases that depend on it, and reports the databases'
 * behavior.
 */
import { waitFor } from '../../support/cluster.ts';
import type { EtcdSection, PatroniTools } from './patroni.ts';
import { PatroniCluster } from './patroni-cluster.ts';

const contentTimeoutMs = 90_000;

/** The cluster that serves the etcd API to Patroni, with controls to kill and restart its members. */
export interface KillableStore {
  readonly etcd: EtcdSection;
  readonly members: readonly string[];
  /** Returns the name of the leader. */
  leader(): Promise<string>;
  kill(name: string): Promise<void>;
  start(name: string): Promise<void>;
}

/**
 * The repeating sequence of kill targets: etcd members (leader, follower) and databases (primary, replica). Each is
 * restarted before the next kill.
 */
const turns = ['leader', 'primary', 'follower', 'primary', 'leader', 'replica'] as const;

export interface Kill {
  readonly turn: (typeof turns)[number];
  /**
   * The recovery time after the kill. For a primary, it lasts until another primary accepts writes. For an etcd member,
   * it lasts until every Patroni has completed a healthy check of etcd. For a replica, it lasts until a row is written.
   */
  readonly ms: number;
  /** The number of new timelines. Every promotion adds one, even if a former primary is promoted again. */
  readonly promotions: number;
}

export interface KillsResult {
  readonly kills: readonly Kill[];
  readonly samples: number;
  /** The sets of servers that claimed to be primary at the same time. */
  readonly conflicts: readonly (readonly string[])[];
  readonly written: number;
  /** The number of rows in the databases at the end. */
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
      // Waits for the replicas before the kill, because asynchronous replication may lose a primary's last writes.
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
