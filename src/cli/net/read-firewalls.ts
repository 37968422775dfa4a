/** Queries nodes for their host firewalls, which no API object describes. */
import type { HttpClient } from '../../client/http-client.ts';
import type { FirewallStatus } from '../../network/firewall/types.ts';

const timeoutMs = 5_000;

/** Returns each node's firewall status, or the reason why it is unknown. */
export async function readFirewalls(
  { transport }: HttpClient,
  nodes: Iterable<string>,
): Promise<Map<string, FirewallStatus | string>> {
  const read = (node: string) =>
    transport
      .send({ method: 'GET', path: `/api/v1/nodes/${node}/proxy/firewall`, timeoutMs })
      .then((body) => JSON.parse(body.toString('utf8')) as FirewallStatus)
      .catch((error: Error) => error.message);
  return new Map(await Promise.all([...nodes].map(async (node) => [node, await read(node)] as const)));
}
