/**
 * Uses connection tracking to detect when connections to a Service reach an endpoint. It runs in a node's network
 * namespace and receives its targets over IPC. It keeps opening connections to the pending Services; no server needs to
 * accept them.
 */
import { spawn } from 'node:child_process';
import { connect } from 'node:net';
import { createInterface } from 'node:readline';

export interface Question {
  readonly clusterIp: string;
  /** If absent, any endpoint matches. */
  readonly endpoint?: string | undefined;
}

const pauseMs = 2;
const patienceMs = 100;

function probe(): void {
  const waited = new Map<string, string | undefined>();
  let turn = 0;
  const events = spawn('conntrack', ['-E', '-e', 'NEW', '-p', 'tcp'], { stdio: ['ignore', 'pipe', 'ignore'] });
  createInterface({ input: events.stdout }).on('line', (line) => {
    const [, clusterIp, endpoint] = /dst=(\S+).*? src=(\S+) dst=/.exec(line) ?? [];
    if (!clusterIp || !waited.has(clusterIp) || endpoint === clusterIp) return;
    if ((waited.get(clusterIp) ?? endpoint) !== endpoint) return;
    waited.delete(clusterIp);
    if (waited.size === 0) process.send!('all');
  });
  setInterval(() => {
    const targets = [...waited.keys()];
    if (targets.length === 0) return;
    const socket = connect({ host: targets[turn++ % targets.length]!, port: 80 }).on('error', () => undefined);
    setTimeout(() => socket.destroy(), patienceMs);
  }, pauseMs);
  process.on('message', (questions: readonly Question[]) => {
    for (const { clusterIp, endpoint } of questions) waited.set(clusterIp, endpoint);
  });
  process.once('disconnect', () => {
    events.kill();
    process.exit();
  });
  process.send!('ready');
}

if (process.argv[1] === import.meta.filename) probe();
