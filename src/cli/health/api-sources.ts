/** The sources of health checks for commands. They read with the user's own permissions. */
import { isReason } from '../../api/status.ts';
import { resources, type TypedObject } from '../../api/types.ts';
import { HttpClient } from '../../client/http-client.ts';
import type { ClusterAccess } from '../../client/kubeconfig.ts';
import {
  checkTimeoutMs,
  nothingChecked,
  type ObservedMaster,
  runCheck,
  type Selection,
  type Sources,
} from '../../health/check.ts';
import { checks } from '../../health/checks/index.ts';
import type { Problem } from '../../health/problem.ts';
import { systemClock } from '../../lib/clock.ts';
import { certificatesPath } from '../../pki/renewal/messages.ts';

export interface Observations {
  readonly masters: readonly ObservedMaster[];
  /** The master whose replica is read. Undefined if none responds. */
  readonly access: ClusterAccess | undefined;
  /** The nodes, if the command has listed them already. */
  readonly nodes?: readonly TypedObject[] | undefined;
}

const listKey = ({ resource, only }: Omit<Selection<unknown>, 'select'>) =>
  JSON.stringify([resource.group, resource.resource, only]);

/** Lists each resource at most once. The caller must call `close`. */
export class ApiSources implements Sources {
  readonly #masters: readonly ObservedMaster[];
  readonly #client: HttpClient | undefined;
  readonly #lists = new Map<string, Promise<readonly TypedObject[]>>();

  constructor({ masters, access, nodes }: Observations) {
    this.#masters = masters;
    this.#client = access && new HttpClient(access);
    if (nodes) this.#lists.set(listKey({ resource: resources.nodes }), Promise.resolve(nodes));
  }

  async masters(): Promise<readonly ObservedMaster[]> {
    return this.#masters;
  }

  async certificates(): ReturnType<Sources['certificates']> {
    const client = this.#connected();
    // Without a leader, the request would only time out.
    if (!this.#masters.some(({ status }) => status?.leaderId)) throw new Error('there is no leader');
    return JSON.parse(await client.raw(certificatesPath));
  }

  async objects<Fact>(selection: Selection<Fact>): Promise<Fact[]> {
    const key = listKey(selection);
    if (!this.#lists.has(key)) this.#lists.set(key, this.#list(selection));
    return (await this.#lists.get(key)!).map((object) => selection.select(object)).filter((fact) => fact !== undefined);
  }

  async #list({ resource, only }: Selection<unknown>): Promise<readonly TypedObject[]> {
    try {
      const scope = only && { namespace: only.namespace, fieldSelector: `metadata.name=${only.name}` };
      const options = { ...scope, resourceVersion: '0', signal: AbortSignal.timeout(checkTimeoutMs) };
      return (await this.#connected().list(resource, options)).items;
    } catch (error) {
      if (isReason(error, 'NotFound')) return [];
      throw error;
    }
  }

  #connected(): HttpClient {
    if (this.#client) return this.#client;
    throw new Error('no master responds');
  }

  /** Runs all checks. If no master responds, one entry stands for all checks that could not run. */
  async problems(): Promise<Problem[]> {
    const problems = (await Promise.all(checks.map((check) => runCheck(check, this, systemClock)))).flat();
    if (this.#client) return problems;
    return [...problems.filter(({ kind }) => kind !== 'check-failed'), nothingChecked];
  }

  close(): void {
    this.#client?.close();
  }
}
