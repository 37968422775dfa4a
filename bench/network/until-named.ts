/**
 * `node until-named.ts ADDRESS SERVICE` prints `begun`, queries the Service's name every few milliseconds, and prints
 * the Unix time in milliseconds at which it resolved.
 */
import { createSocket } from 'node:dgram';
import packet from 'dns-packet';

const intervalMs = 3;
const [, , address = '', service = ''] = process.argv;
const socket = createSocket('udp4');
socket.on('message', (bytes) => {
  if ((packet.decode(bytes).answers ?? []).length === 0) return;
  process.stdout.write(`${performance.timeOrigin + performance.now()}\n`, () => process.exit(0));
});
const questions = [{ type: 'A' as const, name: `${service}.default.svc.cluster.local` }];
const question = packet.encode({ type: 'query', id: 1, flags: packet.RECURSION_DESIRED, questions });
setInterval(() => socket.send(question, 53, address), intervalMs);
process.stdout.write('begun\n');
