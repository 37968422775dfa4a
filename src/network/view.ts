/**
 * This node's view of the cluster network: Services, EndpointSlices, policies, namespaces, nodes, and pods that have an
 * address. The service proxy, DNS and policy enforcement share it.
 *
 * Invariants:
 * - An object never reverts to an older state, except in a full resync, because the cluster may have been restored.
 * - Subscribers see each message from a master as one batch, after the view has applied all of it.
 */
import type { Namespace, Node, Pod, Service } from '../api/generated/types/core-v1.ts';
import type { EndpointSlice } from '../api/generated/types/discovery-v1.ts';
import type { NetworkPolicy } from '../api/generated/types/networking-v1.ts';
import type { TypedObject } from '../api/types.ts';
import type { BgpConfig } from './bgp/config.ts';
import type { EncryptionSettings } from './wireguard/names.ts';

export interface NetworkObjects {
  readonly services: Service;
  readonly endpointslices: EndpointSlice;
  readonly networkpolicies: NetworkPolicy;
  readonly namespaces: Namespace;
  readonly nodes: Node;
  readonly pods: Pod;
}

export type NetworkResource = keyof NetworkObjects;

/** `old` and `object` are the states before and after the change; undefined if the object is absent. */
export type NetworkChange = {
  readonly [R in NetworkResource]: {
    readonly resource: R;
    /** `namespace/name`, or `name`. */
    readonly key: string;
    readonly old: NetworkObjects[R] | undefined;
    readonly object: NetworkObjects[R] | undefined;
  };
}[NetworkResource];

/**
 * `complete` is true once the view holds a full list of objects, from a master or from the saved view. Until then, a
 * missing object may simply not have arrived yet.
 */
export type NetworkListener = (changes: readonly NetworkChange[], complete: boolean) => void;

/** One object update from a master or from the saved view. An undefined `object` is a deletion. */
export interface ToldObject {
  readonly resource: string;
  readonly key: string;
  readonly object: TypedObject | undefined;
}

export interface NetworkState {
  readonly revision: string;
  readonly bgp?: BgpConfig | undefined;
  readonly encryption?: EncryptionSettings | undefined;
  readonly objects: { readonly [R in NetworkResource]: readonly NetworkObjects[R][] };
}

export const networkResources: readonly NetworkResource[] = [
  'namespaces',
  'nodes',
  'networkpolicies',
  'services',
  'endpointslices',
  'pods',
];

export class NetworkView {
  readonly namespaces: ReadonlyMap<string, Namespace>;
  readonly nodes: ReadonlyMap<string, Node>;
  readonly policies: ReadonlyMap<string, NetworkPolicy>;
  readonly services: ReadonlyMap<string, Service>;
  readonly endpointSlices: ReadonlyMap<string, EndpointSlice>;
  readonly pods: ReadonlyMap<string, Pod>;
  readonly #maps: Record<NetworkResource, Map<string, TypedObject>>;
  readonly #listeners = new Set<NetworkListener>();
  readonly #suspectListeners = new Set<() => void>();
  #suspects: ReadonlySet<string> = new Set();
  #revision = 0n;
  #complete = false;
  /** The keys received so far in the current full resync, by resource. */
  #seen: Record<NetworkResource, Set<string>> | undefined;

  constructor() {
    this.#maps = perResource(() => new Map<string, TypedObject>());
    this.namespaces = this.#maps.namespaces;
    this.nodes = this.#maps.nodes;
    this.policies = this.#maps.networkpolicies;
    this.services = this.#maps.services as Map<string, Service>;
    this.endpointSlices = this.#maps.endpointslices as Map<string, EndpointSlice>;
    this.pods = this.#maps.pods;
  }

  /** The revision up to which the view is complete; 0 before the first full sync. */
  get revision(): bigint {
    return this.#revision;
  }

  get complete(): boolean {
    return this.#complete;
  }

  /**
   * Subscribes to changes, and immediately delivers any existing objects as one batch. Returns the function that
   * unsubscribes.
   */
  subscribe(listener: NetworkListener): () => void {
    this.#listeners.add(listener);
    const present = networkResources.flatMap((resource) =>
      [...this.#maps[resource]].map(([key, object]) => ({ resource, key, old: undefined, object }) as NetworkChange),
    );
    if (present.length > 0 || this.#complete) listener(present, this.#complete);
    return () => this.#listeners.delete(listener);
  }

  /** The BGP configuration for announcing load balancer addresses, if any. */
  bgp: BgpConfig | undefined;

  /** The encryption settings from the last master that sent them. */
  encryption: EncryptionSettings | undefined;

  /** Nodes that new connections should avoid. This is only a hint and is not persisted. */
  get suspects(): ReadonlySet<string> {
    return this.#suspects;
  }

  setSuspects(nodes: readonly string[]): void {
    if (nodes.length === this.#suspects.size && nodes.every((node) => this.#suspects.has(node))) return;
    this.#suspects = new Set(nodes);
    for (const listener of this.#suspectListeners) listener();
  }

  /** Calls `listener` when {@link suspects} changes. Returns the function that unsubscribes. */
  onSuspects(listener: () => void): () => void {
    this.#suspectListeners.add(listener);
    return () => this.#suspectListeners.delete(listener);
  }

  /** Starts a stream. With `full`, objects that the stream has not listed by its first nonzero revision are deleted. */
  begin(full: boolean): void {
    this.#seen = full ? perResource(() => new Set<string>()) : undefined;
  }

  /**
   * Applies one message. `revision` 0 means that more messages of the same batch follow. Unknown resources are ignored.
   */
  apply(told: readonly ToldObject[], revision: bigint): void {
    const changes: NetworkChange[] = [];
    for (const { resource, key, object } of told) {
      if (!isResource(resource)) continue;
      this.#seen?.[resource].add(key);
      this.#set(resource, key, object, changes);
    }
    const first = revision > 0n && !this.#complete;
    if (revision > 0n) {
      this.#endFullSet(changes);
      this.#revision = revision;
      this.#complete = true;
    }
    if (changes.length > 0 || first) for (const listener of this.#listeners) listener(changes, this.#complete);
  }

  state(): NetworkState {
    const objects = perResource((resource) => [...this.#maps[resource].values()]);
    return {
      revision: String(this.#revision),
      bgp: this.bgp,
      encryption: this.encryption,
      objects: objects as unknown as NetworkState['objects'],
    };
  }

  #set(resource: NetworkResource, key: string, object: TypedObject | undefined, changes: NetworkChange[]): void {
    const map = this.#maps[resource];
    const old = map.get(key);
    if (object ? old && !this.#replaces(object, old) : !old) return;
    if (object) map.set(key, object);
    else map.delete(key);
    changes.push({ resource, key, old, object } as NetworkChange);
  }

  #replaces(object: TypedObject, old: TypedObject): boolean {
    const [revision, oldRevision] = [object, old].map(({ metadata }) => Number(metadata?.resourceVersion ?? 0));
    return this.#seen ? revision !== oldRevision : revision! > oldRevision!;
  }

  #endFullSet(changes: NetworkChange[]): void {
    const seen = this.#seen;
    this.#seen = undefined;
    if (!seen) return;
    for (const resource of networkResources)
      for (const key of [...this.#maps[resource].keys()])
        if (!seen[resource].has(key)) this.#set(resource, key, undefined, changes);
  }
}

function isResource(name: string): name is NetworkResource {
  return (networkResources as readonly string[]).includes(name);
}

function perResource<T>(make: (resource: NetworkResource) => T): Record<NetworkResource, T> {
  return Object.fromEntries(networkResources.map((resource) => [resource, make(resource)])) as Record<
    NetworkResource,
    T
  >;
}
