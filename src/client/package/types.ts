/**
 * The public types of `trimast/client`. This file contains only types, so that TypeScript can also read it under
 * `node_modules`.
 */
import type { Status } from '../../api/generated/types/meta-v1.ts';
import type { TypedObject } from '../../api/types.ts';
import type {
  DeleteOptions,
  ListOptions,
  ListResult,
  ObjectKey,
  PatchOptions,
  PatchType,
  WatchEvent,
} from '../types.ts';
import type { Kind } from './kinds.ts';

export interface ConnectOptions {
  /**
   * The path of a kubeconfig. The default is the merged files in `KUBECONFIG`, or else `~/.kube/config`. In a pod
   * without these files, the pod's service account is used.
   */
  readonly kubeconfig?: string | undefined;
  /** The kubeconfig context to use. Defaults to the current context. */
  readonly context?: string | undefined;
  /**
   * The program name in the User-Agent, which appears in audit logs, and the default field manager. Default
   * `trimast-client`.
   */
  readonly program?: string | undefined;
  /**
   * Called for failures that the client retries automatically, such as an informer's broken watch, and when an
   * informer's handler throws. It also gets notices, such as an ignored option, which are process warnings without it.
   */
  readonly onProblem?: ((message: string) => void) | undefined;
}

export type Selection = Pick<ListOptions, 'namespace' | 'labelSelector' | 'fieldSelector'>;
export type ListQuery = Selection & Pick<ListOptions, 'resourceVersion' | 'limit' | 'continue' | 'signal'>;

/** A connection to a cluster. A failed request rejects with an `ApiError`, unless the caller aborted it. */
export interface Cluster {
  /** The namespace of the kubeconfig's context, or of the pod if its service account is used. */
  readonly namespace: string;
  /** The masters that requests rotate over, as `host:port`. If empty, requests go to the kubeconfig's server. */
  readonly masters: readonly string[];
  get<T extends TypedObject>(kind: Kind<T>, key: ObjectKey): Promise<T>;
  list<T extends TypedObject>(kind: Kind<T>, query?: ListQuery): Promise<ListResult<T>>;
  /**
   * The watch does not fail over: it ends or throws when the master that serves it stops. Resume from the last resource
   * version, or use an informer.
   */
  watch<T extends TypedObject>(kind: Kind<T>, query: ListQuery): AsyncIterable<WatchEvent<T>>;
  create<T extends TypedObject>(kind: Kind<T>, object: T): Promise<T>;
  /** Creates many objects of one kind. Returns a separate result for each, in input order. */
  createMany<T extends TypedObject>(
    kind: Kind<T>,
    objects: readonly T[],
  ): Promise<PromiseSettledResult<CreatedObject>[]>;
  /** Replaces the object. Fails with `Conflict` if `metadata.resourceVersion` is set and stale. */
  update<T extends TypedObject>(kind: Kind<T>, object: T, subresource?: string): Promise<T>;
  patch<T extends TypedObject>(
    kind: Kind<T>,
    key: ObjectKey,
    type: PatchType,
    patch: unknown,
    subresource?: string,
    options?: PatchOptions,
  ): Promise<T>;
  delete(
    kind: Kind<TypedObject>,
    key: ObjectKey,
    options?: DeleteOptions & { readonly dryRun?: readonly ['All'] | undefined },
  ): Promise<void>;
  /** A live cache of the matching objects. Resolves after the first list. */
  informer<T extends TypedObject>(kind: Kind<T>, options?: InformerOptions<T>): Promise<Informer<T>>;
  close(): void;
}

export interface CreatedObject extends ObjectKey {
  readonly uid: string;
  readonly resourceVersion: string;
}

/** The handlers are called in the order of the changes. Existing objects are passed to `onAdd`. */
export interface InformerOptions<T> extends Selection {
  readonly onAdd?: ((object: T) => void) | undefined;
  readonly onUpdate?: ((object: T, old: T) => void) | undefined;
  readonly onDelete?: ((last: T) => void) | undefined;
  /**
   * How long `informer()` waits for the CustomResourceDefinition of its kind before it rejects with `NotFound`. Default
   * 30,000. `Infinity` is allowed.
   */
  readonly waitForKindMs?: number | undefined;
  /** Stops the informer. Before the first list has arrived, `informer()` rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

/** A live cache. The objects that it returns are shared, so copy them before changing them. */
export interface Informer<T> {
  /** Returns the object with the key `namespace/name`, or `name` if it is cluster-scoped. */
  get(key: string): T | undefined;
  list(): T[];
  byNamespace(namespace: string): T[];
  stop(): void;
}

export interface ApiErrorShape extends Error {
  /** The Kubernetes status reason, such as `NotFound`, `Conflict` or `ServiceUnavailable`. */
  readonly reason: string;
  /** The HTTP status. */
  readonly code: number;
  toStatus(): Status;
}
