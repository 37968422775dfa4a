/**
 * Tunnels a TCP connection to a pod's port. Masters use it to reach webhooks, aggregated APIs and `proxy` targets on
 * networks where only nodes have routes to pods.
 */
import { connect } from 'node:net';
import { ApiError } from '../../api/status.ts';
import { joinDuplexes } from '../../lib/net/join-duplexes.ts';
import type { PodTarget } from '../pod-lookup.ts';
import type { UpgradeRequest } from './upgrade.ts';

/** The protocol name in the caller's Upgrade header. */
export const tcpProtocol = 'trimast-tcp';
const connectTimeoutMs = 10_000;

/** Resolves when either side has closed, which also closes the other. @throws ApiError before the upgrade. */
export async function handleConnect(
  pod: PodTarget | undefined,
  name: string,
  port: number,
  upgrade: UpgradeRequest,
): Promise<void> {
  if (upgrade.request.headers.upgrade?.toLowerCase() !== tcpProtocol) {
    throw new ApiError('BadRequest', `a connection to a pod needs the header "Upgrade: ${tcpProtocol}"`);
  }
  if (!pod?.podIp) throw new ApiError('ServiceUnavailable', `pod "${name}" has no address on this node`);
  const { podIp: host } = pod;
  const outgoing = connect({ host, port, noDelay: true, keepAlive: true, allowHalfOpen: true });
  await new Promise<void>((resolve, reject) => {
    const timer = setTimeout(
      () => outgoing.destroy(new Error(`no response within ${connectTimeoutMs} ms`)),
      connectTimeoutMs,
    );
    const fail = (error: Error) => {
      clearTimeout(timer);
      reject(
        new ApiError('ServiceUnavailable', `dial tcp ${host}:${port}: ${error.message}`, undefined, { cause: error }),
      );
    };
    outgoing.once('error', fail);
    outgoing.once('connect', () => {
      clearTimeout(timer);
      outgoing.off('error', fail);
      resolve();
    });
  });
  const { socket, head } = upgrade;
  socket.write(`HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: ${tcpProtocol}\r\n\r\n`);
  if (head.length > 0) socket.unshift(head);
  await joinDuplexes(socket, outgoing);
}
