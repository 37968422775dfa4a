/**
 * An in-process client whose calls pass through the gate for auditing and, if the caller is limited, for fairness
 * queues and watch limits. Batch creates are only audited.
 */

import type { GroupVersionResource, TypedObject } from '../../api/types.ts';
import { resources } from '../../api/types.ts';
import { eventWith } from '../../client/occurrence.ts';
import type { ApiClient, ListOptions, WatchEvent } from '../../client/types.ts';
import type { ResourceRequestInfo } from '../http/request-info.ts';
import { admitWatch, watchUnavailable } from './admit-watch.ts';
import { type Call, endTrail, type Gate, jsonBody } from './index.ts';

export interface GatedCaller extends Omit<Call, 'info'> {
  /**
   * True for remote callers, which are subject to fairness queues and watch limits. The master's own controllers are
   * only audited.
   */
  readonly isLimited: boolean;
}

interface Place {
  readonly namespace?: string | undefined;
  readonly name?: string | undefined;
}

export function gatedClient(client: ApiClient, gate: Gate, caller: GatedCaller): ApiClient {
  if (!gate.auditor && !caller.isLimited) return client;
  const run = <T>(info: ResourceRequestInfo, work: () => Promise<T>, body?: unknown) =>
    perform(gate, caller, info, work, body);
  /** Awaits a batch of creates, and writes one audit event for each object in it. */
  const runMany = async <T>(
    object: TypedObject,
    resource: GroupVersionResource,
    work: Promise<PromiseSettledResult<T>[]>,
    requestOf: (index: number) => TypedObject = () => object,
  ) => {
    const trailOf = (asked: TypedObject, made?: TypedObject) =>
      gate.audit({ ...caller, info: infoOf('create', resource, made?.metadata ?? asked.metadata) });
    const results = await work.catch((error: Error) => {
      endTrail(trailOf(object), error);
      throw error;
    });
    for (const [index, result] of results.entries()) {
      const asked = requestOf(index);
      const trail = trailOf(
        asked,
        result.status === 'fulfilled' ? (result.value as TypedObject | undefined) : undefined,
      );
      if (trail?.wantsRequest) trail.requestBody(jsonBody(asked));
      endTrail(trail, result.status === 'fulfilled' ? 201 : result.reason);
    }
    return results;
  };
  const { createEvents, expireEvents, disrupt } = client;
  return {
    get: (resource, key, options) =>
      run(infoOf('get', resource, key, options?.subresource), () => client.get(resource, key, options)),
    list: (resource, options) => run(infoOf('list', resource, options), () => client.list(resource, options)),
    watch: (resource, options) => watch(client, gate, caller, resource, options),
    create: (resource, object) =>
      run(infoOf('create', resource, object.metadata), () => client.create(resource, object), object),
    createCopies: (resource, object, count) => runMany(object, resource, client.createCopies(resource, object, count)),
    update: (resource, object, subresource) =>
      run(
        infoOf('update', resource, object.metadata, subresource),
        () => client.update(resource, object, subresource),
        object,
      ),
    patch: (resource, key, type, patch, subresource, options) =>
      run(
        infoOf('patch', resource, key, subresource),
        () => client.patch(resource, key, type, patch, subresource, options),
        patch,
      ),
    delete: (resource, key, options) =>
      run(infoOf('delete', resource, key), () => client.delete(resource, key, options)),
    deleteCollection: (resource, options) =>
      run(infoOf('deletecollection', resource, options), () => client.deleteCollection(resource, options)),
    bind: (pod, node) =>
      run(infoOf('create', resources.pods, pod, 'binding'), () => client.bind(pod, node), { target: { name: node } }),
    evict: (pod) => run(infoOf('create', resources.pods, pod, 'eviction'), () => client.evict(pod)),
    createEvents:
      createEvents &&
      ((common, occurrences) =>
        runMany(
          common as TypedObject,
          resources.events,
          createEvents.call(client, common, occurrences),
          (index) => eventWith(common, occurrences[index]!) as TypedObject,
        )),
    expireEvents:
      expireEvents &&
      ((events) => run(infoOf('deletecollection', resources.events, {}), () => expireEvents.call(client, events))),
    disrupt:
      disrupt && ((pod, why) => run(infoOf('delete', resources.pods, pod), () => disrupt.call(client, pod, why))),
  };
}

/**
 * Runs `work` under the gate's auditing and, for a limited caller, its fairness queues. `body` and the result are
 * written to the audit log if its policy includes them.
 */
export async function perform<T>(
  gate: Gate,
  caller: GatedCaller,
  info: ResourceRequestInfo,
  work: () => Promise<T>,
  body?: unknown,
): Promise<T> {
  const trail = gate.audit({ ...caller, info });
  if (trail?.wantsRequest) trail.requestBody(jsonBody(body));
  const fairness = caller.isLimited ? gate.fairness : undefined;
  try {
    const admission = fairness && (await fairness.admit(caller.user, info, () => 1, new AbortController().signal));
    const result = await work().finally(() => admission?.release());
    const code = info.verb === 'create' ? 201 : 200;
    if (trail?.wantsResponse) trail.responseBody(code, jsonBody(result));
    endTrail(trail, code);
    return result;
  } catch (error) {
    endTrail(trail, error as Error);
    throw error;
  }
}

async function* watch<T extends TypedObject>(
  client: ApiClient,
  gate: Gate,
  caller: GatedCaller,
  resource: GroupVersionResource,
  options: ListOptions,
): AsyncIterable<WatchEvent<T>> {
  const trail = gate.audit({ ...caller, info: infoOf('watch', resource, options) });
  let release: (() => void) | undefined;
  let outcome: number | Error = 200;
  try {
    const stale = caller.isLimited ? admitWatch(gate.serving) : undefined;
    if (caller.isLimited) release = gate.watches.take(caller.user);
    const signal = stale && AbortSignal.any([stale, ...(options.signal ? [options.signal] : [])]);
    yield* client.watch<T>(resource, signal ? { ...options, signal } : options);
    if (stale?.aborted) throw watchUnavailable(gate.serving?.staleReason());
  } catch (error) {
    outcome = error as Error;
    throw error;
  } finally {
    release?.();
    endTrail(trail, outcome);
  }
}

export function infoOf(
  verb: string,
  resource: GroupVersionResource,
  { namespace, name }: Place = {},
  subresource?: string,
): ResourceRequestInfo {
  const root = resource.group === '' ? '/api' : `/apis/${resource.group}`;
  const isNamed = verb !== 'create' || subresource !== undefined;
  const parts = [
    root,
    resource.version,
    namespace && `namespaces/${namespace}`,
    resource.resource,
    isNamed && name,
    subresource,
  ];
  return {
    kind: 'resource',
    verb,
    resource,
    subresource,
    namespace,
    name,
    rest: '',
    path: parts.filter(Boolean).join('/'),
  };
}
