/**
 * Generates steady HTTP load with a new connection for each request. It can also run as a program in a node's network
 * namespace:
 * - `node http-load.ts URL RATE` prints `begun`, and a JSON report when its input ends.
 * - `node http-load.ts URL --count N` sends N requests in sequence.
 */
import { connect } from 'node:net';

export interface LoadReport {
  requests: number;
  /** The number of successful responses, by response body. */
  answers: Record<string, number>;
  /** The error of each failed request. Under steady load, it is prefixed with the request's start time. */
  failures: string[];
}

const timeoutMs = 10_000;
const tickMs = 5;
/** When the machine is busy, overdue requests are still sent if they are at most this late. */
const maxLagMs = 100;

export function startLoad(url: string, perSecond: number): { stop(): Promise<LoadReport> } {
  const report: LoadReport = { requests: 0, answers: {}, failures: [] };
  const running = new Set<Promise<void>>();
  const startOne = (): void => {
    report.requests++;
    const began = new Date().toISOString();
    const one = ask(url).then(
      (answer) => {
        report.answers[answer] = (report.answers[answer] ?? 0) + 1;
      },
      (error: Error) => {
        report.failures.push(`${began} ${error.message}`);
      },
    );
    running.add(one);
    void one.finally(() => running.delete(one));
  };
  let dueMs = performance.now();
  const timer = setInterval(() => {
    const now = performance.now();
    for (dueMs = Math.max(dueMs, now - maxLagMs); dueMs <= now; dueMs += 1_000 / perSecond) startOne();
  }, tickMs);
  return {
    async stop() {
      clearInterval(timer);
      await Promise.all(running);
      return report;
    },
  };
}

/**
 * Returns the trimmed response body, and rejects for any status other than 200. Writes HTTP/1.0 by hand, because
 * `node:http` costs several times as much.
 */
export function ask(url: string): Promise<string> {
  const { hostname, port, pathname } = new URL(url);
  return new Promise((resolve, reject) => {
    let answer = '';
    const socket = connect({ host: hostname.replace(/^\[(.*)\]$/, '$1'), port: Number(port || 80) });
    const timer = setTimeout(() => socket.destroy(new Error(`no answer in ${timeoutMs} ms`)), timeoutMs);
    socket.setEncoding('utf8').on('data', (text: string) => {
      answer += text;
    });
    socket.on('error', reject);
    socket.on('close', () => {
      clearTimeout(timer);
      const [head, body = ''] = answer.split('\r\n\r\n');
      if (/^HTTP\/1\.\d 200 /.test(head!)) resolve(body.trim());
      else reject(new Error(answer === '' ? 'closed without an answer' : `not OK: ${answer}`));
    });
    socket.write(`GET ${pathname} HTTP/1.0\r\nHost: ${hostname}\r\n\r\n`);
  });
}

async function askOften(url: string, times: number): Promise<LoadReport> {
  const report: LoadReport = { requests: times, answers: {}, failures: [] };
  for (let i = 0; i < times; i++) {
    await ask(url).then(
      (answer) => {
        report.answers[answer] = (report.answers[answer] ?? 0) + 1;
      },
      (error: Error) => report.failures.push(error.message),
    );
  }
  return report;
}

if (import.meta.main && process.argv[3] === '--count') {
  process.stdout.write(JSON.stringify(await askOften(process.argv[2]!, Number(process.argv[4]))));
} else if (import.meta.main) {
  const load = startLoad(process.argv[2]!, Number(process.argv[3]));
  process.stdout.write('begun\n');
  process.stdin.resume().on('end', async () => process.stdout.write(`${JSON.stringify(await load.stop())}\n`));
}
