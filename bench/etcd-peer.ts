/**
 * Runs etcd in the same benchmark as Trimast, with the programs that these variables name:
 *
 *   TRIMAST_ETCD_UP DIR     starts three members in DIR, or restarts the dead ones;
 *                           prints `endpoints URL,URL,URL`, and `etcdN pid PID` for each
 *   TRIMAST_ETCD_DOWN DIR --delete
 *   TRIMAST_ETCD_GAP -endpoints URL,… -rate N -kill-pid PID     writes N/s, kills PID, prints `gap N ms …`
 *   TRIMAST_ETCDCTL         etcdctl; by default it is found on PATH
 */
import { execFile } from 'node:child_process';
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';

const run = promisify(execFile);

export class EtcdPeer {
  readonly #dir: string;
  readonly #up: string;
  readonly #down: string;
  readonly #gap: string;

  private constructor(up: string, down: string, gap: string) {
    this.#dir = mkdtempSync(join(tmpdir(), 'etcd-peer-'));
    this.#up = up;
    this.#down = down;
    this.#gap = gap;
  }

  /** Returns undefined unless TRIMAST_ETCD_UP, TRIMAST_ETCD_DOWN and TRIMAST_ETCD_GAP are all set. */
  static fromEnvironment(): EtcdPeer | undefined {
    const { TRIMAST_ETCD_UP: up, TRIMAST_ETCD_DOWN: down, TRIMAST_ETCD_GAP: gap } = process.env;
    return up && down && gap ? new EtcdPeer(up, down, gap) : undefined;
  }

  /**
   * Starts any stopped members, and kills the leader under the given load. Returns the milliseconds without an
   * acknowledged write.
   */
  async killLeader(writesPerSecond: number): Promise<number> {
    const { stdout } = await run(this.#up, [this.#dir]);
    const endpoints = /^endpoints (\S+)$/m.exec(stdout)?.[1];
    if (!endpoints) throw new Error(`${this.#up} printed no endpoints:\n${stdout}`);
    const pids = [...stdout.matchAll(/^\S+ pid (\d+)$/gm)].map((match) => match[1]!);
    const leader = await leaderOf(endpoints);
    const args = ['-endpoints', endpoints, '-rate', String(writesPerSecond), '-kill-pid', pids[leader]!];
    const told = (await run(this.#gap, args)).stdout;
    const gap = /gap (\d+(?:\.\d+)?) ms/.exec(told)?.[1];
    if (gap === undefined) throw new Error(`${this.#gap} did not print "gap N ms":\n${told}`);
    return Number(gap);
  }

  async stop(): Promise<void> {
    await run(this.#down, [this.#dir, '--delete']);
  }
}

interface EndpointStatus {
  readonly Status: { readonly header: { readonly member_id: number }; readonly leader: number };
}

/** Returns the index of the leader among the endpoints. */
async function leaderOf(endpoints: string): Promise<number> {
  const args = ['--endpoints', endpoints, 'endpoint', 'status', '-w', 'json'];
  const { stdout } = await run(process.env.TRIMAST_ETCDCTL ?? 'etcdctl', args);
  const statuses = JSON.parse(stdout) as EndpointStatus[];
  const found = statuses.findIndex(({ Status }) => Status.header.member_id === Status.leader);
  if (found < 0) throw new Error('etcd has no leader');
  return found;
}
