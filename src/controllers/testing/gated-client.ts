/** Wraps a client so that a test can delay or break its lists and watches. */
import type { GroupVersionResource } from '../../api/types.ts';
import type { ApiClient, ListOptions } from '../../client/types.ts';

export interface Faults {
  /** Runs before each list, and before each event of a watch. */
  gate?: ((resource: GroupVersionResource, options: ListOptions) => Promise<void> | undefined) | undefined;
}

export function gatedClient(client: ApiClient, faults: Faults): ApiClient {
  const overrides: Partial<ApiClient> = {
    async list(resource, options = {}) {
      await faults.gate?.(resource, options);
      return client.list(resource, options);
    },
    async *watch(resource, options) {
      for await (const event of client.watch<never>(resource, options)) {
        await faults.gate?.(resource, options);
        yield event;
      }
    },
  };
  return new Proxy(client, {
    get: (target, verb: keyof ApiClient) => overrides[verb] ?? target[verb]?.bind(target),
  });
}
