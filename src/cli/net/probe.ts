/**
 * Runs in the network namespace of a host, a worker or a pod (`node probe.ts JSON`). It runs the given probes and
 * prints, as JSON, each one's duration in milliseconds or its error.
 */
import { Resolver } from 'node:dns/promises';
import { connect } from 'node:net';

export interface Probe {
  readonly name: string;
  readonly kind: 'tcp' | 'dns';
  /** The destination of a `tcp` probe, or the server of a `dns` probe. */
  readonly address: string;
  readonly port: number;
  /** The name that a `dns` probe resolves. */
  readonly query?: string;
  /** Whether a refused connection counts as success for a `tcp` probe, since it proves a round trip. */
  readonly mayRefuse?: boolean;
}

export interface ProbeResult {
  readonly name: string;
  readonly ms?: number;
  readonly problem?: string;
}

const timeoutMs = 3_000;

async function run(probe: Probe): Promise<ProbeResult> {
  const startMs = performance.now();
  try {
    await (probe.kind === 'tcp' ? reach(probe) : ask(probe));
    return { name: probe.name, ms: performance.now() - startMs };
  } catch (error) {
    return { name: probe.name, problem: (error as NodeJS.ErrnoException).code ?? (error as Error).message };
  }
}

function reach({ address, port, mayRefuse }: Probe): Promise<void> {
  return new Promise((resolve, reject) => {
    const socket = connect({ host: address, port, timeout: timeoutMs });
    socket.once('connect', () => {
      socket.destroy();
      resolve();
    });
    socket.once('timeout', () => socket.destroy(new Error('no answer')));
    socket.once('error', (error: NodeJS.ErrnoException) => {
      if (mayRefuse && error.code === 'ECONNREFUSED') resolve();
      else reject(error);
    });
  });
}

async function ask({ address, port, query = '' }: Probe): Promise<void> {
  const resolver = new Resolver({ timeout: timeoutMs, tries: 1 });
  resolver.setServers([address.includes(':') ? `[${address}]:${port}` : `${address}:${port}`]);
  // Queries the server's IP family, since a single-stack cluster has no records of the other.
  await (address.includes(':') ? resolver.resolve6(query) : resolver.resolve4(query));
}

if (import.meta.main) {
  const probes = JSON.parse(process.argv[2] ?? '[]') as Probe[];
  process.stdout.write(JSON.stringify(await Promise.all(probes.map(run))));
}
