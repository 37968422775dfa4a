/** A Kubernetes API client with this node's permissions, which uses any master that responds. */
import type { ServiceError } from '@grpc/grpc-js';
import { ApiError, type Status, type StatusReason } from '../../api/status.ts';
import type { GroupVersionResource, TypedObject } from '../../api/types.ts';
import { PatchType, type ResourceObject, ResourceService } from '../../gen/trimast/resource/v1/resource_pb.ts';
import type { DispatcherClient } from './master-channel.ts';

/** `namespace` is empty or absent for cluster-scoped objects. */
export interface ObjectName {
  readonly namespace?: string | undefined;
  readonly name: string;
}

/**
 * Every method throws an ApiError if a master definitively refuses the request, and another Error if every master is
 * unreachable or fails transiently.
 */
export interface NodeApi {
  get<T extends TypedObject>(resource: GroupVersionResource, name: ObjectName): Promise<T>;
  create<T extends TypedObject>(resource: GroupVersionResource, object: T): Promise<T>;
  update<T extends TypedObject>(resource: GroupVersionResource, object: T, subresource?: string): Promise<T>;
  /** Applies a JSON merge patch (RFC 7386). */
  merge<T extends TypedObject>(resource: GroupVersionResource, name: ObjectName, patch: object): Promise<T>;
  /** Lists objects across all namespaces. */
  list<T extends TypedObject>(resource: GroupVersionResource, fieldSelector: string): Promise<T[]>;
  /** Deletes the object only if it has this UID. */
  delete(resource: GroupVersionResource, name: ObjectName, uid: string): Promise<void>;
}

export type AskMasters = <T>(
  ask: (client: DispatcherClient, options: { readonly deadline: number }) => Promise<T>,
) => Promise<T>;

export function createNodeApi(ask: AskMasters): NodeApi {
  const { method } = ResourceService;
  const answer = async <T>(response: Promise<{ readonly object?: ResourceObject | undefined }>): Promise<T> => {
    const { object } = await response;
    if (object?.content.case !== 'json') throw new Error("the master's response contains no object");
    return JSON.parse(Buffer.from(object.content.value).toString());
  };
  return {
    get: (resource, { namespace = '', name }) =>
      answer(ask((client, options) => client.unary(method.get, { resource, key: { namespace, name } }, options))),
    create: (resource, object) =>
      answer(ask((client, options) => client.unary(method.create, { resource, object: encoded(object) }, options))),
    update: (resource, object, subresource = '') =>
      answer(
        ask((client, options) =>
          client.unary(method.update, { resource, object: encoded(object), subresource }, options),
        ),
      ),
    merge: (resource, { namespace = '', name }, patch) => {
      const request = { resource, key: { namespace, name }, type: PatchType.MERGE, patch: bytes(patch) };
      return answer(ask((client, options) => client.unary(method.patch, request, options)));
    },
    list: <T>(resource: GroupVersionResource, fieldSelector: string) =>
      ask(async (client, options) => {
        const items: T[] = [];
        for await (const page of client.serverStream(method.list, { resource, fieldSelector }, options))
          for (const object of page.items) items.push(await answer<T>(Promise.resolve({ object })));
        return items;
      }),
    async delete(resource, { namespace = '', name }, uid) {
      await ask((client, options) => client.unary(method.delete, { resource, key: { namespace, name }, uid }, options));
    },
  };
}

/** Transient failures, which are worth retrying on another master. */
const passing: ReadonlySet<StatusReason> = new Set([
  'ServiceUnavailable',
  'ServerTimeout',
  'Timeout',
  'InternalError',
  'TooManyRequests',
]);

/** Returns the error if it is a definitive refusal, or undefined if the next master should be tried. */
export function refusalOf(error: unknown): ApiError | undefined {
  const [status] = (error as Partial<ServiceError>).metadata?.get('kubernetes-status-bin') ?? [];
  if (status === undefined) return undefined;
  const refusal = ApiError.fromStatus(JSON.parse(status.toString()) as Status);
  return passing.has(refusal.reason) ? undefined : refusal;
}

function encoded(object: object) {
  return { content: { case: 'json' as const, value: bytes(object) } };
}

function bytes(value: object): Uint8Array {
  return Buffer.from(JSON.stringify(value));
}
