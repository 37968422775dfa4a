/**
 * Checks that a joining host's ports are reachable, to find firewall problems before the cluster depends on the host.
 */
import { connect } from 'node:net';
import { machinePorts } from './machine-ports.ts';

const timeoutMs = 3_000;
const allowedPorts: ReadonlySet<number> = new Set(Object.values(machinePorts));

export function isMachinePort(port: unknown): port is number {
  return typeof port === 'number' && allowedPorts.has(port);
}

/** Returns undefined if the port sends `greeting`, which proves that the joining host is listening on it. */
export function portProblem(host: string, port: number, greeting: string): Promise<string | undefined> {
  return new Promise((resolve) => {
    const socket = connect({ host, port });
    let heard = '';
    const end = (problem: string | undefined) => {
      clearTimeout(timer);
      socket.destroy();
      resolve(problem);
    };
    const timer = setTimeout(
      () =>
        end(
          socket.connecting
            ? 'no response: a firewall probably drops incoming connections'
            : 'another program or host responds there',
        ),
      timeoutMs,
    );
    socket.setEncoding('utf8');
    socket.on('data', (text: string) => {
      heard += text;
      if (heard.startsWith(greeting)) end(undefined);
      else if (!greeting.startsWith(heard)) end('another program or host responds there');
    });
    socket.on('end', () => end('another program or host responds there'));
    socket.on('error', (error: NodeJS.ErrnoException) => end(reasons[error.code ?? ''] ?? error.message));
  });
}

const reasons: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'connection refused: a firewall probably rejects incoming connections',
  EHOSTUNREACH: 'the machine is unreachable',
  ENETUNREACH: 'there is no route to the machine',
};

/** Whether a TCP connection to `host:port` succeeds. */
export function answers(host: string, port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ host, port });
    const end = (answer: boolean) => {
      clearTimeout(timer);
      socket.destroy();
      resolve(answer);
    };
    const timer = setTimeout(() => end(false), timeoutMs);
    socket.once('connect', () => end(true));
    socket.once('error', () => end(false));
  });
}
