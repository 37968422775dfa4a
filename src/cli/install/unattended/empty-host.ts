/**
 * A host that waits to join as a master tells `init` that it has no data. A closed port would not prove that: a
 * restarting master has one too. The exchange uses the Raft port, which masters can reach on each other:
 * `init` sends a challenge and a line feed, and the host responds with `emptyHostProof`.
 */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { formatAddress, parseAddress } from '../../../api/meta/address.ts';
import { emptyHostProof, type PresharedToken } from '../../../server/join/preshared-token.ts';
import { CliError } from '../../cli-error.ts';
import { explainConnection, type Target } from '../contact.ts';

const timeoutMs = 5_000;
const maxConnections = 16;
const maxLineLength = 128;

/** Responds to challenges while `action` runs. @throws CliError if the port is in use */
export async function whileOfferingHost<T>(own: Target, token: PresharedToken, action: () => Promise<T>): Promise<T> {
  const sockets = new Set<Socket>();
  const server = createServer((socket) => {
    sockets.add(socket);
    socket.once('close', () => sockets.delete(socket));
    readLine(socket).then(
      (challenge) => socket.end(`${proofFor(token, own, challenge)}\n`),
      () => socket.destroy(),
    );
  });
  server.maxConnections = maxConnections;
  await once(server.listen({ ...own, exclusive: true }), 'listening').catch((cause: Error) => {
    throw new CliError(`cannot listen on port ${own.port} of ${own.host}, which a master needs`, { cause });
  });
  try {
    return await action();
  } finally {
    const closed = new Promise((resolve) => server.close(resolve));
    for (const socket of sockets) socket.destroy();
    await closed;
  }
}

/** Returns undefined if the host proves that it is empty and waits with this token, or else the reason. */
export async function emptyHostProblem(target: Target, token: PresharedToken): Promise<string | undefined> {
  const challenge = randomBytes(16).toString('hex');
  const socket = connect(target);
  socket.write(`${challenge}\n`);
  try {
    const isProved = (await readLine(socket)) === proofFor(token, target, challenge);
    return isProved ? undefined : `${target.host} waits with another token`;
  } catch (error) {
    const isClosed = (error as NodeJS.ErrnoException).code === 'ECONNREFUSED';
    return isClosed
      ? `${target.host} does not run "trimast join --config"`
      : explainConnection(target, error as Error).message;
  } finally {
    socket.destroy();
  }
}

function proofFor(token: PresharedToken, { host }: Target, challenge: string): string {
  return emptyHostProof(token, formatAddress(parseAddress(host)!), challenge);
}

/** The socket is destroyed after `timeoutMs`, even if a line was read. */
function readLine(socket: Socket): Promise<string> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(
      () => socket.destroy(Object.assign(new Error('timeout'), { code: 'ETIMEDOUT' })),
      timeoutMs,
    );
    let text = '';
    socket.setEncoding('latin1').on('data', (part: string) => {
      text += part;
      if (text.length > maxLineLength) socket.destroy();
      else if (text.endsWith('\n')) resolve(text.slice(0, -1));
    });
    socket.on('error', reject);
    socket.once('close', () => {
      clearTimeout(timer);
      reject(new Error('another program responds there'));
    });
  });
}
