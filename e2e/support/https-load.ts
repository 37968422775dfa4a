/**
 * Sends steady HTTPS requests, alternately on new and on reused connections. It measures only availability, so it
 * accepts any certificate. The requests come from a child process in the machines' network, which reports when its
 * input ends.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { Agent, get } from 'node:https';
import { text } from 'node:stream/consumers';
import type { MachineSet } from './machines/machine-set.ts';

export interface HttpsReport {
  requests: number;
  /** The failed requests, each with its error and its start time in milliseconds since the start of the load. */
  failures: { atMs: number; error: string }[];
}

const intervalMs = 40;
const timeoutMs = 10_000;

/** Runs `action` while a child process sends requests to `target`, and returns that process's report. */
export async function underHttpsLoad(
  machines: MachineSet,
  target: { readonly address: string; readonly host: string },
  action: () => Promise<unknown>,
): Promise<HttpsReport> {
  const [program, ...args] = machines.asClient([process.execPath, import.meta.filename, target.address, target.host]);
  const child = spawn(program!, args, { stdio: ['pipe', 'pipe', 'inherit', 'ipc'] });
  const report = text(child.stdout!);
  try {
    await Promise.race([once(child, 'message'), report]);
    await action();
  } finally {
    child.stdin!.end();
  }
  return JSON.parse(await report);
}

function request(address: string, host: string, agent: Agent): Promise<void> {
  const signal = AbortSignal.timeout(timeoutMs);
  return new Promise((resolve, reject) => {
    get({ host: address, servername: host, headers: { host }, agent, signal }, (response) => {
      const { statusCode } = response;
      response.on('error', reject).resume();
      response.on('end', () => (statusCode === 200 ? resolve() : reject(new Error(`status ${statusCode}`))));
    }).on('error', reject);
  });
}

async function load(address: string, host: string): Promise<HttpsReport> {
  const agents = [true, false].map((keepAlive) => new Agent({ keepAlive, rejectUnauthorized: false }));
  await request(address, host, agents[0]!);
  process.send?.('started', () => process.disconnect?.());
  const report: HttpsReport = { requests: 0, failures: [] };
  const startedMs = performance.now();
  const elapsedMs = () => Math.round(performance.now() - startedMs);
  const running = new Set<Promise<unknown>>();
  const timer = setInterval(() => {
    const atMs = elapsedMs();
    const one: Promise<unknown> = request(address, host, agents[report.requests++ % 2]!)
      .catch((error: Error) => report.failures.push({ atMs, error: error.message }))
      .finally(() => running.delete(one));
    running.add(one);
  }, intervalMs);
  await text(process.stdin);
  clearInterval(timer);
  await Promise.all(running);
  for (const agent of agents) agent.destroy();
  return report;
}

if (import.meta.main) process.stdout.write(JSON.stringify(await load(process.argv[2]!, process.argv[3]!)));
