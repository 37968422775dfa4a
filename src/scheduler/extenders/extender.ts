/**
 * The HTTP client for one extender, using kube-scheduler's extender API v1. That API's field names are capitalized in
 * requests and case-insensitive in responses, as in Go's JSON encoding.
 */
import { readFileSync } from 'node:fs';
import type { Node, Pod } from '../../api/generated/types/core-v1.ts';
import { bodyOf, OutgoingClient } from '../../lib/outgoing/index.ts';
import { amountOf } from '../cluster/amounts.ts';
import type { Placement } from '../framework/plugin.ts';
import type { PodShape } from '../types.ts';
import { type ExtenderConfiguration, type ExtenderTls, timeoutMsOf } from './configuration.ts';

const defaultTimeoutMs = 5_000;
/** The maximum size of a response: enough for 5,000 nodes of up to 50 KiB each, including their image lists. */
const maxAnswerBytes = 256 * 1024 * 1024;
/** Extenders score from 0 to 10, and plugins from 0 to 100. */
const scoreFactor = 10;

export interface Filtered {
  readonly passed: readonly string[];
  /** The reason for each node that failed. */
  readonly failed: Readonly<Record<string, string>>;
  /** Like `failed`, for nodes where preemption would not help. */
  readonly hopeless: Readonly<Record<string, string>>;
}

/** The pods to preempt on one node. */
export interface NodeVictims {
  readonly pods: readonly Pod[];
  /** The number of victims that would violate a disruption budget. */
  readonly violations: number;
}

export class Extender {
  readonly #options: ExtenderConfiguration;
  readonly #managed: ReadonlySet<string>;
  #client: OutgoingClient | undefined;

  constructor(options: ExtenderConfiguration) {
    this.#options = options;
    this.#managed = new Set((options.managedResources ?? []).map(({ name }) => name));
  }

  get name(): string {
    return this.#options.urlPrefix;
  }

  get isIgnorable(): boolean {
    return this.#options.ignorable ?? false;
  }

  concerns({ requests }: PodShape): boolean {
    return this.#managed.size === 0 || this.#managed.values().some((name) => amountOf(requests, name) > 0);
  }

  get filters(): boolean {
    return Boolean(this.#options.filterVerb);
  }

  get prioritizes(): boolean {
    return Boolean(this.#options.prioritizeVerb);
  }

  get preempts(): boolean {
    return Boolean(this.#options.preemptVerb);
  }

  get binds(): boolean {
    return Boolean(this.#options.bindVerb);
  }

  /**
   * Returns the nodes that pass the extender's filter, and its reasons for the others.
   *
   * @throws Error if the call fails or the response is invalid
   */
  async filter(pod: Pod, nodes: readonly Node[]): Promise<Filtered> {
    const answer = members(await this.#ask(this.#options.filterVerb!, this.#about(pod, nodes)));
    if (answer.error) throw new Error(`${this.name}: ${String(answer.error)}`);
    const { items } = members(answer.nodes) as { items?: readonly Node[] };
    const names = answer.nodenames as readonly string[] | undefined;
    const passed =
      (this.#options.nodeCacheCapable && names) || (items ?? []).map(({ metadata }) => metadata?.name ?? '');
    const asked = new Set(nodes.map(nameOf));
    const stranger = passed.find((name) => !asked.has(name));
    if (stranger !== undefined)
      throw new Error(`${this.name} returned node ${JSON.stringify(stranger)}, which was not in the request`);
    return { passed, failed: texts(answer.failednodes), hopeless: texts(answer.failedandunresolvablenodes) };
  }

  /** Returns each node's weighted score, to be added to the plugins' scores. */
  async prioritize(pod: Pod, nodes: readonly Node[]): Promise<Map<string, number>> {
    const answer = await this.#ask(this.#options.prioritizeVerb!, this.#about(pod, nodes));
    if (!Array.isArray(answer)) throw new Error(`${this.name} did not respond with a list of scores`);
    const { weight = 1 } = this.#options;
    return new Map(
      answer.map((one) => {
        const { host, score } = members(one);
        return [String(host), (Number(score) || 0) * weight * scoreFactor];
      }),
    );
  }

  /** Returns the nodes on which the extender accepts preemption, with the victims' UIDs. */
  async preempt(pod: Pod, victims: ReadonlyMap<string, NodeVictims>): Promise<Map<string, readonly string[]>> {
    const byNode = (podOf: (one: Pod) => unknown) =>
      Object.fromEntries(
        [...victims].map(([node, { pods, violations }]) => [
          node,
          { Pods: pods.map(podOf), NumPDBViolations: violations },
        ]),
      );
    const knowsPods = this.#options.nodeCacheCapable;
    const answer = members(
      await this.#ask(this.#options.preemptVerb!, {
        Pod: pod,
        NodeNameToVictims: knowsPods ? null : byNode((one) => one),
        NodeNameToMetaVictims: knowsPods ? byNode(({ metadata }) => ({ UID: metadata?.uid })) : null,
      }),
    );
    const found = Object.entries((answer.nodenametometavictims ?? {}) as Record<string, unknown>);
    return new Map(
      found.map(([node, those]) => {
        const { pods } = members(those) as { pods?: readonly unknown[] };
        return [node, (pods ?? []).map((one) => String(members(one).uid))];
      }),
    );
  }

  /** Lets the extender bind the pod instead of the scheduler. */
  async bind({ pod, nodeName }: Placement): Promise<void> {
    const { name, namespace, uid } = pod;
    const binding = { PodName: name, PodNamespace: namespace, PodUID: uid, Node: nodeName };
    const answer = members(await this.#ask(this.#options.bindVerb!, binding));
    if (answer.error) throw new Error(`${this.name}: ${String(answer.error)}`);
  }

  close(): void {
    this.#client?.close();
    this.#client = undefined;
  }

  #about(pod: Pod, nodes: readonly Node[]): object {
    return this.#options.nodeCacheCapable
      ? { Pod: pod, Nodes: null, NodeNames: nodes.map(nameOf) }
      : { Pod: pod, Nodes: { metadata: {}, items: nodes }, NodeNames: null };
  }

  async #ask(verb: string, question: object): Promise<unknown> {
    const { urlPrefix, httpTimeout, tlsConfig = {} } = this.#options;
    const url = new URL(`${urlPrefix.replace(/\/+$/, '')}/${verb}`);
    this.#client ??= new OutgoingClient(trustOf(tlsConfig));
    const timeoutMs = httpTimeout === undefined ? defaultTimeoutMs : timeoutMsOf(httpTimeout);
    try {
      const answer = await this.#client.send({
        method: 'POST',
        url,
        headers: { 'content-type': 'application/json', accept: 'application/json' },
        body: Buffer.from(JSON.stringify(question)),
        signal: AbortSignal.timeout(timeoutMs),
      });
      const text = (await bodyOf(answer, maxAnswerBytes)).toString();
      if (answer.statusCode !== 200) throw new Error(`status ${answer.statusCode}`);
      return JSON.parse(text);
    } catch (error) {
      const isLate = (error as Error).name === 'TimeoutError' || (error as Error).name === 'AbortError';
      const why = isLate ? `no answer within ${timeoutMs} ms` : (error as Error).message;
      throw new Error(`the extender ${url.href} failed: ${why}`, { cause: error });
    }
  }
}

const nameOf = ({ metadata }: Node) => metadata?.name ?? '';

/** Returns the object's fields under lowercase names. */
function members(answer: unknown): Record<string, unknown> {
  const entries = Object.entries((answer ?? {}) as object);
  return Object.fromEntries(entries.map(([name, value]) => [name.toLowerCase(), value ?? undefined]));
}

const texts = (map: unknown) => (map ?? {}) as Readonly<Record<string, string>>;

function trustOf({ caFile, caData, certFile, certData, keyFile, keyData }: ExtenderTls) {
  const pem = (file: string | undefined, data: string | undefined) =>
    data ? Buffer.from(data, 'base64') : file ? readFileSync(file) : undefined;
  const ca = pem(caFile, caData);
  const cert = pem(certFile, certData);
  const key = pem(keyFile, keyData);
  return { ...(ca && { ca }), ...(cert && key && { identity: { cert, key } }) };
}
