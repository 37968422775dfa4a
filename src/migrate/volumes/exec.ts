/** Runs a command in a pod through the API server's WebSocket protocol, with flow control in both directions. */
import type { IncomingMessage } from 'node:http';
import { Readable } from 'node:stream';
import { type ClientOptions, WebSocket } from 'ws';
import type { Status } from '../../api/status.ts';
import { resources } from '../../api/types.ts';
import type { ClusterAccess } from '../../client/kubeconfig.ts';
import { objectPath } from '../../client/paths.ts';
import { agentFor } from '../../client/proxy-agent.ts';
import type { ObjectKey } from '../../client/types.ts';
import { MigrationError } from '../model.ts';

const channels = { stdin: 0, stdout: 1, stderr: 2, status: 3, close: 255 } as const;
/**
 * Only v5 can close standard input. Trimast supports v5, and no command that runs in the source needs to close its
 * input.
 */
const protocols = ['v5.channel.k8s.io', 'v4.channel.k8s.io'];
const maxMessageBytes = 16 * 1024 * 1024;
const maxErrorChars = 2_000;
const outputBufferBytes = 1024 * 1024;
const handshakeTimeoutMs = 30_000;
/** Keeps proxies from closing a connection while a checksum is computed, and lets TCP notice a dead peer. */
const pingIntervalMs = 15_000;

export interface ExecOptions {
  readonly command: readonly string[];
  readonly stdin?: AsyncIterable<Buffer> | undefined;
  readonly signal: AbortSignal;
}

/** Yields the command's output. The stream ends without an error only if the server reports exit code 0. */
export async function* exec(access: ClusterAccess, pod: ObjectKey, options: ExecOptions): AsyncIterable<Buffer> {
  const socket = await connect(access, pod, options);
  const output = new Readable({ highWaterMark: outputBufferBytes, read: () => socket.isPaused && socket.resume() });
  let errors = '';
  let status = '';
  const fail = (reason: string) => output.destroy(new MigrationError(`pod ${pod.namespace}/${pod.name}: ${reason}`));
  socket.on('message', (message: Buffer) => {
    const payload = message.subarray(1);
    if (message[0] === channels.stdout && payload.length > 0 && !output.push(payload)) socket.pause();
    if (message[0] === channels.stderr) errors = (errors + payload).slice(0, maxErrorChars);
    if (message[0] === channels.status) status = (status + payload).slice(0, maxErrorChars);
  });
  socket.on('unexpected-response', (_, response: IncomingMessage) => {
    let body = '';
    response.on('data', (chunk) => (body = (body + chunk).slice(0, maxErrorChars)));
    response.on('close', () =>
      fail(`the exec request was refused with status ${response.statusCode}: ${parseStatus(body)?.message ?? body}`),
    );
  });
  socket.on('error', (error) => fail(error.message));
  socket.on('close', () => {
    const result = parseStatus(status);
    if (result?.status === 'Success') output.push(null);
    else fail(errors.trim() || result?.message || 'the connection was lost');
  });
  socket.on('open', () => {
    if (options.stdin) sendInput(socket, options.stdin).catch((error) => output.destroy(error));
  });
  const pings = setInterval(() => socket.readyState === socket.OPEN && socket.ping(), pingIntervalMs);
  const abort = () => output.destroy(options.signal.reason);
  options.signal.addEventListener('abort', abort);
  try {
    options.signal.throwIfAborted();
    yield* output;
  } finally {
    clearInterval(pings);
    options.signal.removeEventListener('abort', abort);
    output.on('error', () => undefined).destroy();
    socket.terminate();
  }
}

async function connect(access: ClusterAccess, pod: ObjectKey, { command, stdin }: ExecOptions): Promise<WebSocket> {
  const query = new URLSearchParams({ container: 'helper', stdout: 'true', stderr: 'true' });
  if (stdin) query.set('stdin', 'true');
  for (const word of command) query.append('command', word);
  const { cert, key, token } = (await access.credentials?.get()) ?? access;

  const settings = {
    ...(access.proxyUrl && { agent: agentFor(access) }),
    ca: access.ca,
    cert,
    key,
    ...(access.serverName && { servername: access.serverName }),
    rejectUnauthorized: access.insecureSkipVerify !== true,
    headers: token ? { authorization: `Bearer ${token}` } : {},
    handshakeTimeout: handshakeTimeoutMs,
    maxPayload: maxMessageBytes,
    perMessageDeflate: false,
  };
  const url = `${access.server.replace(/^https/, 'wss')}${objectPath(resources.pods, pod, 'exec')}?${query}`;
  return new WebSocket(url, protocols, settings as ClientOptions);
}

async function sendInput(socket: WebSocket, input: AsyncIterable<Buffer>): Promise<void> {
  // A failed send means that the connection has closed, which is reported with the command's own error.
  const send = (message: Buffer) => new Promise<boolean>((resolve) => socket.send(message, (error) => resolve(!error)));
  for await (const chunk of input) if (!(await send(Buffer.concat([Buffer.of(channels.stdin), chunk])))) return;
  if (socket.protocol === protocols[0]) await send(Buffer.of(channels.close, channels.stdin));
}

function parseStatus(text: string): Status | undefined {
  try {
    return JSON.parse(text) as Status;
  } catch {
    return undefined;
  }
}
