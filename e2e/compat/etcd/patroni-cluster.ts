/** Three PostgreSQL servers under Patroni, with a table of numbered rows. */
import { waitFor } from '../../support/cluster.ts';
import { type EtcdSection, PatroniServer, type PatroniTools } from './patroni.ts';
import { Primaries } from './primaries.ts';

const takeoverMs = 90_000;
const returnMs = 120_000;
const names = ['pg1', 'pg2', 'pg3'] as const;

export class PatroniCluster {
  readonly servers: ReadonlyMap<string, PatroniServer>;
  readonly primaries: Primaries;
  /** The number of the last row. */
  written = 0;

  private constructor(servers: ReadonlyMap<string, PatroniServer>) {
    this.servers = servers;
    for (const server of servers.values()) server.start();
    this.primaries = new Primaries([...servers.values()]);
  }

  /** Starts the three servers and waits for both replicas. `folder` must be accessible to all users. */
  static async start(tools: PatroniTools, folder: string, etcd: EtcdSection): Promise<PatroniCluster> {
    const servers = new Map<string, PatroniServer>();
    for (const name of names) servers.set(name, await PatroniServer.create(tools, folder, name, etcd));
    const cluster = new PatroniCluster(servers);
    try {
      await cluster.#ask('CREATE TABLE IF NOT EXISTS kills (id int PRIMARY KEY); SELECT 1', returnMs);
      await cluster.waitForReplicas();
      return cluster;
    } catch (error) {
      await cluster.stop();
      throw error;
    }
  }

  /**
   * Inserts a row and resolves to the primary that accepted it. Each row has a unique number, so retrying after a lost
   * response is safe.
   */
  async write(): Promise<string> {
    const row = `INSERT INTO kills VALUES (${++this.written}) ON CONFLICT (id) DO UPDATE SET id = excluded.id RETURNING 1`;
    return (await this.#ask(row, takeoverMs)).primary;
  }

  /**
   * Returns the timeline, which is the prefix of the WAL file name. Every promotion starts a new timeline, even if a
   * former primary is promoted again.
   */
  async timeline(): Promise<number> {
    const { answer } = await this.#ask('SELECT pg_walfile_name(pg_current_wal_lsn())', takeoverMs);
    return Number.parseInt(answer.slice(0, 8), 16);
  }

  async waitForReplicas(): Promise<void> {
    const query = "SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming'";
    await waitFor('two replicas that follow', async () => Number((await this.#try(query))?.answer) >= 2, returnMs);
  }

  async waitForOtherPrimary(than: string): Promise<void> {
    await waitFor('another primary', async () => ![undefined, than].includes(this.primaries.current[0]), takeoverMs);
  }

  /** Waits until all databases have the same number of rows, and returns that number. */
  async sameRows(): Promise<number> {
    return waitFor(
      'replicas that have all rows',
      async () => {
        const counts = await Promise.all(names.map((name) => this.primaries.query(name, 'SELECT count(*) FROM kills')));
        return counts[0] !== undefined && new Set(counts).size === 1 && Number(counts[0]);
      },
      returnMs,
    );
  }

  async stop(): Promise<void> {
    await this.primaries.stop();
    await Promise.all([...this.servers.values()].map((server) => server.kill()));
  }

  /** Sends the query to the current primary, and retries for up to `timeoutMs` until it gets a response. */
  async #ask(query: string, timeoutMs: number): Promise<{ primary: string; answer: string }> {
    return waitFor(`a primary that answers ${query}`, () => this.#try(query), timeoutMs);
  }

  async #try(query: string): Promise<{ primary: string; answer: string } | undefined> {
    const [primary] = this.primaries.current;
    if (primary === undefined) return undefined;
    const answer = await this.primaries.query(primary, query);
    return answer === undefined ? undefined : { primary, answer };
  }
}
