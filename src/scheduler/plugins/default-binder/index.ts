import type { ApiClient } from '../../../client/types.ts';
import { assert } from '../../../lib/assert.ts';
import { definePlugin, type Plugin } from '../../framework/plugin.ts';

/**
 * Binds pods through the API. The requests of a batch start in one event loop turn, so that they can be replicated
 * together.
 */
export function defaultBinder(client?: Pick<ApiClient, 'bind'>): Plugin {
  return definePlugin({
    name: 'DefaultBinder',
    async bind(placements) {
      assert(client, 'binding requires an API client');
      const bindings = placements.map(({ pod: { namespace, name, uid }, nodeName }) =>
        client.bind({ namespace, name, uid }, nodeName),
      );
      const results = await Promise.allSettled(bindings);
      return results.map((result) => (result.status === 'rejected' ? (result.reason as Error) : undefined));
    },
  });
}
