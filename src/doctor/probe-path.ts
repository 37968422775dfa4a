/**
 * Probes the path to a TLS port of another member. It needs no ICMP and no extra port, and works with every version.
 *
 * A TLS server reads a whole record before it rejects it. So if it rejects a short record and stays silent after a long
 * one, the path drops large packets without telling the sender: an MTU black hole.
 */
import { connect, isIPv6 } from 'node:net';
import type { PathProbe, Target } from './types.ts';

const defaultTimeoutMs = 3_000;
const smallPacketBytes = 200;
/** The size of the large probe, which is enough to fill a jumbo frame. */
const largePacketBytes = 9_216;
const commonMtus = [576, 1_200, 1_280, 1_360, 1_400, 1_420, 1_450, 1_460, 1_492, 1_500];
/** The size of the IP and TCP headers, with TCP timestamps. */
const headerBytes = { ipv4: 52, ipv6: 72 } as const;

export async function probePath(target: Target, timeoutMs = defaultTimeoutMs): Promise<PathProbe> {
  const { host, port, tunnelAddress } = target;
  const send = (bytes: number) => sendRecord(tunnelAddress ?? host, port, bytes, timeoutMs);
  const small = await send(smallPacketBytes);
  // A refused connection counts as success: the probed port is not open on the tunnel's address, so the refusal itself
  // came through the tunnel.
  if (tunnelAddress !== undefined && small.error === 'ECONNREFUSED') return target;
  if (small.error !== undefined || (await send(largePacketBytes)).error === undefined) return { ...target, ...small };
  // Probes the common MTUs, and the small and large sizes again in case the server had only paused.
  const sizes = [smallPacketBytes, ...commonMtus, largePacketBytes];
  const results = await Promise.all(sizes.map(send));
  const largestPacketBytes = sizes.findLast((_, index) => results[index]!.error === undefined);
  if (largestPacketBytes === undefined) return { ...target, ...results[0] };
  return { ...target, ...small, ...(largestPacketBytes < largePacketBytes && { largestPacketBytes }) };
}

type Outcome = Pick<PathProbe, 'error' | 'roundTripMs'>;

function sendRecord(host: string, port: number, packetBytes: number, timeoutMs: number): Promise<Outcome> {
  // The first five bytes are a TLS 1.0 handshake record header with the length. The rest is a message of an unknown
  // type.
  const record = Buffer.alloc(packetBytes - headerBytes[isIPv6(host) ? 'ipv6' : 'ipv4'], 0xff);
  record.set([0x16, 3, 1]);
  record.writeUInt16BE(record.length - 5, 3);
  return new Promise((resolve) => {
    const startedMs = performance.now();
    let roundTripMs: number | undefined;
    const socket = connect({ host, port, noDelay: true }, () => {
      roundTripMs = performance.now() - startedMs;
      socket.write(record);
    });
    const finish = (outcome: Outcome) => {
      clearTimeout(timer);
      socket.destroy();
      resolve(outcome);
    };
    const timer = setTimeout(() => finish({ error: roundTripMs === undefined ? 'timeout' : 'silent' }), timeoutMs);
    const answered = (error = 'closed') => finish(roundTripMs === undefined ? { error } : { roundTripMs });
    socket.once('data', () => answered()).once('end', () => answered());
    socket.on('error', (error: NodeJS.ErrnoException) => answered(error.code));
  });
}
