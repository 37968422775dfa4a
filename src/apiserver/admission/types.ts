/**
 * Types for admission, which checks the API's write and connect requests. The mutating plugins run first, in order. The
 * object is then defaulted and validated, and the validating plugins run last. A plugin rejects a request by throwing
 * an ApiError.
 */
import type { ResourceDefinition } from '../../api/definition.ts';
import type { GroupVersionKind, KubernetesObject } from '../../api/types.ts';
import type { Compare, Operation } from '../../store/types.ts';
import type { WriteRequestOptions } from '../body.ts';
import type { DeleteRequest } from '../deletion.ts';
import type { UserInfo } from '../types.ts';

export type AdmissionOperation = 'CREATE' | 'UPDATE' | 'DELETE' | 'CONNECT';

export interface AdmissionRequest {
  readonly operation: AdmissionOperation;
  readonly definition: ResourceDefinition;
  readonly subresource?: string | undefined;
  readonly namespace?: string | undefined;
  /** For a create with generateName, the generated name. */
  readonly name: string;
  readonly user: UserInfo;
  readonly dryRun: boolean;
  /**
   * The request's own copy, which plugins modify in place. Absent for DELETE. For CONNECT it holds the options, such as
   * PodExecOptions, and for a subresource with its own body, such as a binding or an eviction, it holds that body. In
   * both cases `kind` is set.
   */
  readonly object?: KubernetesObject | undefined;
  /** The stored object. It is shared and must not be modified. Absent for CREATE and CONNECT. */
  readonly oldObject?: KubernetesObject | undefined;
  /** The kind of `object`, if it differs from the definition's kind. */
  readonly kind?: GroupVersionKind | undefined;
  /** Whether this UPDATE was authorized with the verb `patch`. */
  readonly isPatch?: boolean | undefined;
  /** The client's request options. */
  readonly options?: WriteRequestOptions | DeleteRequest | undefined;
  readonly signal?: AbortSignal | undefined;
  /** Collects `Warning:` headers. */
  readonly warn?: ((message: string) => void) | undefined;
  /** Collects annotations of the request's audit event. */
  readonly annotate?: ((key: string, value: string) => void) | undefined;
  /** Accumulates the time that the request has waited for webhooks. */
  readonly elsewhere?: { ms: number } | undefined;
  /** The state of reinvocation. The admission chain sets it, and the webhook and policy plugins use it. */
  reinvocation?: Reinvocation | undefined;
  /** Set by a validating plugin: a charge that commits atomically with the write. */
  charge?: Charge | undefined;
}

/** After a webhook or policy has changed the object, all mutating plugins run a second time. */
export interface Reinvocation {
  readonly round: 0 | 1;
  wanted: boolean;
}

/** A part of the write's transaction. The charge and the object are committed together or not at all. */
export interface Charge {
  /**
   * Waits until no other write on this replica is being charged to the same quotas. Call the returned function when the
   * write has finished.
   */
  enter(): Promise<() => void>;
  /**
   * Plans the charge from the current state. It is called again whenever the write's transaction is retried.
   *
   * @throws ApiError Forbidden if a quota refuses the write, or another ApiError if this replica cannot catch up
   */
  plan(): Promise<TransactionPart>;
}

export interface TransactionPart {
  readonly compare: readonly Compare[];
  readonly success: readonly Operation[];
}

/** The attributes that decide whether a plugin applies, independent of the individual request. */
export interface AdmissionScope {
  readonly operation: AdmissionOperation;
  readonly definition: ResourceDefinition;
  readonly subresource?: string | undefined;
}

/** A step returns a promise only if it must wait. */
export type AdmissionStep = (request: AdmissionRequest) => void | Promise<void>;

export interface AdmissionPlugin {
  /**
   * The name under which the plugin appears in metrics. It is the Kubernetes name if Kubernetes has the same plugin.
   */
  readonly name: string;
  /** Called once per scope, so that a plugin adds no cost to requests that it does not handle. */
  handles(scope: AdmissionScope): boolean;
  /** Modifies the object, or rejects the request. */
  readonly mutate?: AdmissionStep | undefined;
  /** Checks the request after all mutating plugins have run. */
  readonly validate?: AdmissionStep | undefined;
  /**
   * Whether the plugin would treat every copy of this new object the same way. Copies differ only in name and uid, or
   * for Events in the details of the occurrence. If true, a bulk create can skip the plugin for the copies. Without
   * this function, the plugin sees every copy.
   */
  readonly treatsAlike?: ((request: AdmissionRequest) => boolean) | undefined;
}

export interface AdmissionChain {
  /** @throws ApiError, usually Forbidden */
  readonly mutate: AdmissionStep;
  /** @throws ApiError, usually Forbidden */
  readonly validate: AdmissionStep;
  /** Whether copies of the object may skip admission. Call it after the request has passed both phases. */
  treatsAlike(request: AdmissionRequest): boolean;
}
