/**
 * A steady load on a website: `node site-load.ts ADDRESS HOST RATE` prints `begun`, and a JSON report when its input
 * ends. Every other request reuses a connection, as browsers do. No request is retried.
 */
import { Agent, request } from 'node:http';
import { text } from 'node:stream/consumers';

export interface SiteReport {
  requests: number;
  slowestMs: number;
  answers: Record<string, number>;
  /** The failed requests. `beganMs` is a request's start time, from `Date.now()`. */
  failures: { beganMs: number; reason: string }[];
}

const timeoutMs = 10_000;
const maxRequests = 100_000;
const [address, host, rate] = process.argv.slice(2);
const reusing = new Agent({ keepAlive: true });
const report: SiteReport = { requests: 0, slowestMs: 0, answers: {}, failures: [] };
const running = new Set<Promise<void>>();

async function ask(agent: Agent | false): Promise<void> {
  const beganMs = Date.now();
  try {
    const answer = await new Promise<string>((resolve, reject) => {
      const options = { host: address, headers: { host }, agent, signal: AbortSignal.timeout(timeoutMs) };
      const sent = request(options, (response) => {
        if (response.statusCode !== 200) reject(new Error(`status ${response.statusCode}`));
        text(response).then((body) => resolve(body.trim()), reject);
      });
      sent.on('error', reject).end();
    });
    report.answers[answer] = (report.answers[answer] ?? 0) + 1;
    report.slowestMs = Math.max(report.slowestMs, Date.now() - beganMs);
  } catch (error) {
    report.failures.push({ beganMs, reason: `${agent ? 'reused' : 'new'}: ${(error as Error).message}` });
  }
}

const timer = setInterval(() => {
  if (report.requests >= maxRequests) return;
  const one = ask(report.requests++ % 2 === 0 && reusing);
  running.add(one);
  void one.then(() => running.delete(one));
}, 1_000 / Number(rate));

process.stdout.write('begun\n');
process.stdin.resume().on('end', async () => {
  clearInterval(timer);
  await Promise.all(running);
  reusing.destroy();
  process.stdout.write(JSON.stringify(report));
});
