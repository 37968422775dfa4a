/** Wrappers around a master's in-process API clients. */
import { type GroupVersionResource, resources } from '../../../src/api/types.ts';
import type { ApiClient } from '../../../src/client/types.ts';
import type { Requests } from '../requests.ts';
import { sleep } from '../runtime/host.ts';
import type { Master } from './master.ts';

function overriding(client: ApiClient, overrides: Partial<ApiClient>): ApiClient {
  return new Proxy(client, { get: (_, name: keyof ApiClient) => overrides[name] ?? client[name]?.bind(client) });
}

/** Delays lists and watch events of a resource until the time in the master's `lateUntilMs`. */
export function withLateCaches(client: ApiClient, { lateUntilMs, world }: Master): ApiClient {
  const held = <T>(resource: string, result: T): T | Promise<T> => {
    const delayMs = (lateUntilMs.get(resource) ?? 0) - world.events.nowMs;
    return delayMs > 0 ? sleep(delayMs).then(() => result) : result;
  };
  return overriding(client, {
    list: (resource, options) => client.list<never>(resource, options).then((list) => held(resource.resource, list)),
    watch(resource, options) {
      const events = client.watch<never>(resource, options)[Symbol.asyncIterator]();
      const next = () => events.next().then((event) => held(resource.resource, event));
      return { [Symbol.asyncIterator]: () => ({ next, return: events.return!.bind(events) }) };
    },
  });
}

/** Reports success for Events without storing them. */
export function withoutEvents(client: ApiClient): ApiClient {
  const isEvent = ({ resource }: GroupVersionResource) => resource === resources.events.resource;
  return overriding(client, {
    create: (resource, object) => (isEvent(resource) ? Promise.resolve(object) : client.create(resource, object)),
    patch: (resource, ...rest) => (isEvent(resource) ? Promise.resolve({} as never) : client.patch(resource, ...rest)),
    createEvents: async (_common, occurrences) => occurrences.map(() => ({ status: 'fulfilled', value: undefined })),
  });
}

/**
 * Wraps the client to record in `requests` which actor requests each deletion, and which creations and bindings have an
 * unknown outcome.
 */
export function withRequestsNoted(client: ApiClient, actor: string, requests: Requests): ApiClient {
  const { pods } = resources;
  return overriding(client, {
    delete: (resource, key, options) => requests.deletion(actor, resource, key, client.delete(resource, key, options)),
    disrupt: (pod, why) => requests.deletion(actor, pods, pod, client.disrupt!(pod, why)),
    bind: (pod, node) => requests.write('binding', client.bind(pod, node)),
    create: (resource, object) =>
      requests.write(object.metadata?.ownerReferences?.[0]?.uid ?? '', client.create(resource, object)),
    async createCopies(resource, object, count) {
      const owner = object.metadata?.ownerReferences?.[0]?.uid ?? '';
      const results = await requests.write(owner, client.createCopies(resource, object, count));
      for (const result of results) if (result.status === 'rejected') requests.failed(owner, result.reason);
      return results;
    },
  });
}
