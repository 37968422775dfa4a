/**
 * Handles requests for the built-in registry's blobs. Masters and members of `system:masters` have full access. Other
 * nodes may only read and pin blobs, which they need in order to copy them.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { TLSSocket } from 'node:tls';
import { type NodeServer, nodeRegistryPath } from '../../registry/index.ts';

const mastersOrganizations = ['system:masters', 'trimast:masters'];
const nodesOrganization = 'system:nodes';

export function isForRegistry({ url = '' }: IncomingMessage): boolean {
  return url.startsWith(nodeRegistryPath);
}

export async function handleRegistry(
  registry: NodeServer | undefined,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const organizations = organizationsOf(request);
  const isMaster = mastersOrganizations.some((one) => organizations.includes(one));
  if (!isMaster && !(organizations.includes(nodesOrganization) && isRead(request))) refuse(request, response, 403);
  else if (registry) await registry.answer(request, response);
  // This node stores no registry blobs.
  else refuse(request, response, 404);
}

function isRead({ method, url = '' }: IncomingMessage): boolean {
  const path = url.slice(nodeRegistryPath.length);
  return (method === 'GET' ? /^blobs\/\w+:\w+(\?|$)/ : /^blobs\/\w+:\w+\/pin$/).test(path);
}

function refuse(request: IncomingMessage, response: ServerResponse, status: number): void {
  request.resume();
  response.writeHead(status).end();
}

function organizationsOf({ socket }: IncomingMessage): string[] {
  if (!(socket instanceof TLSSocket) || !socket.authorized) return [];
  const { O: organization } = socket.getPeerCertificate().subject as { O?: string | string[] };
  return [organization ?? []].flat();
}
