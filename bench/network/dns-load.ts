/**
 * Queries a DNS server at a steady rate from the current network namespace: `node dns-load.ts ADDRESS NAME RATE`. It
 * prints `begun` at the start, and a JSON report after its standard input closes. Queries are not retried; glibc's
 * resolver would retry after five seconds.
 */
import { createSocket } from 'node:dgram';
import { isIPv6 } from 'node:net';
import packet from 'dns-packet';

export interface DnsReport {
  readonly asked: number;
  readonly unanswered: number;
  /** The number of responses without an answer record. */
  readonly wrong: number;
  readonly slowestMs: number;
  /** The time between sending the first and the last unanswered query. */
  readonly silentMs: number;
}

const patienceMs = 2_000;
const port = 53;

if (process.argv[1] === import.meta.filename) {
  const [, , address = '', name = '', rate = '100'] = process.argv;
  const socket = createSocket(isIPv6(address) ? 'udp6' : 'udp4');
  const pending = new Map<number, number>();
  let [asked, wrong, slowestMs] = [0, 0, 0];
  socket.on('error', () => undefined);
  socket.on('message', (bytes) => {
    const { id = 0, answers = [] } = packet.decode(bytes);
    const askedMs = pending.get(id);
    if (askedMs === undefined) return;
    pending.delete(id);
    slowestMs = Math.max(slowestMs, performance.now() - askedMs);
    if (answers.length === 0) wrong++;
  });
  const timer = setInterval(() => {
    const id = asked++ & 0xffff;
    pending.set(id, performance.now());
    const questions = [{ type: isIPv6(address) ? ('AAAA' as const) : ('A' as const), name }];
    socket.send(packet.encode({ type: 'query', id, flags: packet.RECURSION_DESIRED, questions }), port, address);
  }, 1_000 / Number(rate));
  process.stdout.write('begun\n');
  process.stdin.resume().on('end', () => {
    clearInterval(timer);
    setTimeout(() => {
      const lost = [...pending.values()];
      const silentMs = lost.length === 0 ? 0 : Math.max(...lost) - Math.min(...lost);
      const report: DnsReport = { asked, unanswered: lost.length, wrong, slowestMs, silentMs };
      process.stdout.write(`${JSON.stringify(report)}\n`, () => process.exit(0));
    }, patienceMs);
  });
}
