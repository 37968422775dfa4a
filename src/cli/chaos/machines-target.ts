/**
 * The masters of a multi-host cluster as a chaos target. The only available faults are `restart` and `rolling-restart`,
 * and a master is restarted only while all masters are healthy. The operator injects any other fault on the hosts.
 */
import type { ChaosTarget, FaultKind, MasterState } from '../../chaos/types.ts';
import { waitUntil } from '../../lib/async/poll.ts';
import { CliError } from '../cli-error.ts';
import { MasterQuestions } from '../reach/master-questions.ts';
import type { Identity, ReachedMaster } from '../reach/reached-cluster.ts';
import { type Restarted, reasonToWait } from '../upgrade/order.ts';
import { restartMaster } from '../upgrade/upgrade-masters.ts';

const reason =
  'its masters are on machines of their own, where only you can do that: do it meanwhile, one at a time, and heal it before the end';
const possible: readonly FaultKind[] = ['restart', 'rolling-restart'];
const pollMs = 100;
const wellTimeoutMs = 90_000;

export class MachinesTarget implements ChaosTarget {
  readonly masters: readonly string[];
  readonly #masters: readonly ReachedMaster[];
  readonly #identity: Identity;
  readonly #questions: MasterQuestions;

  constructor(masters: readonly ReachedMaster[], identity: Identity) {
    this.masters = masters.map(({ name }) => name);
    this.#masters = masters;
    this.#identity = identity;
    this.#questions = new MasterQuestions(masters, identity);
  }

  unavailable(kind: FaultKind): string | undefined {
    return possible.includes(kind) ? undefined : reason;
  }

  state(master: string): Promise<MasterState | undefined> {
    return this.#questions.ask(master);
  }

  /** Always returns an empty list, because the operator may kill processes on purpose. */
  unexpectedEnds(): readonly string[] {
    return [];
  }

  /** Restarts the master and waits until the cluster is healthy, so `start` has nothing to do. */
  async stop(master: string): Promise<void> {
    await this.#untilWell(`${master} was not restarted, because the cluster is not healthy`);
    const beganMs = (await this.#questions.ask(master))?.beganMs;
    await restartMaster({ identity: this.#identity }, this.#masters.find(({ name }) => name === master)!, false);
    await this.#untilWell(`the cluster did not become healthy after ${master} was told to restart`, {
      name: master,
      beganMs,
    });
  }

  async start(): Promise<void> {}
  async resume(): Promise<void> {}

  async block(links: readonly unknown[]): Promise<void> {
    if (links.length > 0) await refuse();
  }
  async shape(_master: string, shape: unknown): Promise<void> {
    if (shape !== undefined) await refuse();
  }
  async disk(_master: string, fault: unknown): Promise<void> {
    if (fault !== undefined) await refuse();
  }
  async clock(_master: string, offsetMs: number): Promise<void> {
    if (offsetMs !== 0) await refuse();
  }
  readonly kill = refuse;
  readonly pause = refuse;

  close(): void {
    this.#questions.close();
  }

  async #untilWell(what: string, restarted?: Restarted): Promise<void> {
    let problem: string | undefined;
    const isWell = async () => {
      problem = reasonToWait(this.#masters, await this.#questions.askAll(), restarted);
      return problem === undefined;
    };
    if (!(await waitUntil(isWell, { intervalMs: pollMs, timeoutMs: wellTimeoutMs })))
      throw new CliError(`${what}: ${problem}`);
  }
}

/** Rejects a fault that is not available. A normal run never calls it, because plans contain only available faults. */
async function refuse(): Promise<never> {
  throw new CliError(reason);
}
