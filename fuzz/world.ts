/**
 * A session's knowledge of the server: the served kinds, and the objects seen in responses. Requests are generated from
 * it.
 */
import type { ResourceDefinition } from '../src/api/definition.ts';
import { rows } from '../src/api/kinds/testing/rows.ts';
import { apiVersionOf, type KubernetesObject } from '../src/api/types.ts';
import type { Prng } from '../src/lib/prng.ts';

export interface KnownObject {
  readonly definition: ResourceDefinition;
  readonly object: KubernetesObject;
}

const maxKnown = 200;
const namespaces = ['default', 'default', 'default', 'kube-system', 'a', 'nowhere'];
const names = ['a', 'b', 'c', 'd'];

export class World {
  readonly prng: Prng;
  readonly #definitions: () => readonly ResourceDefinition[];
  readonly known: KnownObject[] = [];
  readonly continues: string[] = [];
  readonly tokens: string[] = [];
  revision = 1;

  constructor(prng: Prng, definitions: () => readonly ResourceDefinition[]) {
    this.prng = prng;
    this.#definitions = definitions;
  }

  get definitions(): readonly ResourceDefinition[] {
    return this.#definitions();
  }

  definition(): ResourceDefinition {
    const { prng } = this;
    const all = this.definitions;
    // Favor custom kinds, which are few, and the handful of built-in kinds that matter most.
    if (prng.chance(0.15)) {
      const custom = all.filter((one) => one.custom);
      if (custom.length > 0) return prng.pick(custom);
    }
    if (prng.chance(0.25)) {
      const common = ['pods', 'configmaps', 'services', 'deployments', 'namespaces', 'customresourcedefinitions'];
      return prng.pick(all.filter((one) => common.includes(one.resource)));
    }
    return prng.pick(all);
  }

  namespace(): string {
    return this.prng.pick(namespaces);
  }

  name(definition: ResourceDefinition): string {
    const row = rows.find(({ kind }) => kind === definition.kind);
    if (row?.name && this.prng.chance(0.5)) return row.name;
    return this.prng.pick(names);
  }

  /** Returns the valid sample object from the kind's tests, or a minimal object if there is none. */
  sample(definition: ResourceDefinition): KubernetesObject {
    const named = `${apiVersionOf(definition)} ${definition.kind}`;
    const row = rows.find(({ kind }) => kind === named) ?? rows.find(({ kind }) => kind === definition.kind);
    const metadata = {
      name: row?.name ?? this.name(definition),
      ...(definition.namespaced && this.prng.chance(0.5) && { namespace: this.namespace() }),
    };
    const valid = structuredClone((row?.valid ?? definition.custom) ? (row?.valid ?? { spec: {} }) : {});
    return { apiVersion: apiVersionOf(definition), kind: definition.kind, metadata, ...valid } as KubernetesObject;
  }

  anyKnown(): KnownObject | undefined {
    return this.known.length === 0 ? undefined : this.prng.pick(this.known);
  }

  /**
   * Remembers the revision, continue token, bearer token and objects in a response. Of a list, it keeps only the first
   * three objects.
   */
  learn(definition: ResourceDefinition | undefined, body: unknown): void {
    if (typeof body !== 'object' || body === null) return;
    const { metadata, items, status } = body as {
      metadata?: { resourceVersion?: string; continue?: string; name?: string };
      items?: unknown[];
      status?: { token?: string };
    };
    const revision = Number(metadata?.resourceVersion);
    if (Number.isSafeInteger(revision)) this.revision = Math.max(this.revision, revision);
    if (metadata?.continue) this.#keep(this.continues, metadata.continue);
    if (typeof status?.token === 'string') this.#keep(this.tokens, status.token);
    if (!definition) return;
    for (const item of Array.isArray(items) ? items.slice(0, 3) : [body]) {
      if (typeof (item as KubernetesObject | null)?.metadata?.name === 'string') {
        this.#keep(this.known, { definition, object: item as KubernetesObject });
      }
    }
  }

  #keep<T>(list: T[], item: T): void {
    list.push(item);
    if (list.length > maxKnown) list.shift();
  }
}
