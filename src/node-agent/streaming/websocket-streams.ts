/**
 * The remote command protocol over WebSocket. The first byte of each message is the channel: 0 stdin, 1 stdout, 2
 * stderr, 3 error, 4 resize. The subprotocols (`webSocketProtocols`) differ in three ways:
 *
 * - The error channel carries a Status since v4. Before that it carries text, and only for failures.
 * - v5 adds a close signal: channel 255 with one byte of payload.
 * - Messages are binary, or with `base64` a channel digit followed by base64 text.
 *
 * All channels share one connection, which is paused at `maxStdinBufferBytes` if the process does not read its input.
 */
import { type Duplex, Readable, Writable } from 'node:stream';
import type { RawData, WebSocket } from 'ws';
import type { Status } from '../../api/status.ts';
import {
  type ProcessStreams,
  parseTerminalSize,
  pingIntervalMs,
  ResizeEvents,
  type StreamSelection,
  streamBufferBytes,
} from './process-streams.ts';

const channels = { stdin: 0, stdout: 1, stderr: 2, error: 3, resize: 4, close: 255 } as const;

/** Larger than `streamBufferBytes`, because pausing the connection also delays pings and resize messages. */
const maxStdinBufferBytes = 1024 * 1024;

/** The largest message accepted from a client. kubectl's messages are 32 KiB. */
export const maxMessageBytes = 4 * 1024 * 1024;

/** In order of preference. The empty name is for a client that offers no subprotocol. */
export const webSocketProtocols = [
  'v5.channel.k8s.io',
  'v4.channel.k8s.io',
  'v4.base64.channel.k8s.io',
  'channel.k8s.io',
  'base64.channel.k8s.io',
  '',
] as const;
export type WebSocketProtocol = (typeof webSocketProtocols)[number];

/**
 * `socket` has just been accepted with `protocol` on `connection`, without compression. The returned streams take
 * ownership of both.
 */
export function webSocketStreams(
  socket: WebSocket,
  connection: Duplex,
  protocol: WebSocketProtocol,
  selection: StreamSelection,
): ProcessStreams {
  const encoding: Encoding = protocol.includes('base64') ? 'base64' : 'binary';
  const resizes = new ResizeEvents();
  const gone = new AbortController();
  const stdin = selection.stdin ? stdinOf(socket) : undefined;
  let inputEnded = false;

  socket.on('message', (raw: RawData) => {
    const { channel, payload } = decode(raw as Buffer, encoding);
    switch (channel) {
      case channels.stdin:
        if (!stdin || stdin.destroyed || inputEnded || payload.length === 0) return;
        stdin.push(payload);
        if (stdin.readableLength >= maxStdinBufferBytes) socket.pause();
        return;
      case channels.resize: {
        const size = parseTerminalSize(payload.toString());
        if (size) resizes.emit(size);
        return;
      }
      case channels.close:
        if (payload[0] === channels.stdin && protocol === 'v5.channel.k8s.io' && !inputEnded) {
          inputEnded = true;
          stdin?.push(null);
        }
        return;
    }
  });
  const pings = setInterval(() => {
    if (socket.readyState === socket.OPEN) socket.ping();
  }, pingIntervalMs);
  socket.on('error', () => socket.terminate());
  socket.on('close', () => {
    clearInterval(pings);
    gone.abort();
    stdin?.destroy();
  });

  const stdout = selection.stdout ? outputOf(socket, connection, encoding, channels.stdout) : undefined;
  const stderr = selection.stderr ? outputOf(socket, connection, encoding, channels.stderr) : undefined;
  // Clients may wait for a first, empty message to know that the connection is established.
  const lowest = stdout ? channels.stdout : stderr ? channels.stderr : channels.error;
  send(socket, encoding, lowest, Buffer.alloc(0)).catch(() => socket.terminate());
  return {
    stdin,
    stdout,
    stderr,
    signal: gone.signal,
    onResize: (listener) => resizes.listen(listener),
    async finish(outcome: Status) {
      const flushed = [stdout, stderr].map((output) => endOutput(output));
      await Promise.all(flushed);
      const told = encodeOutcome(outcome, protocol);
      if (told !== undefined) await send(socket, encoding, channels.error, Buffer.from(told));
      // A paused connection would never see the client's closing handshake.
      socket.resume();
      stdin?.destroy();
      socket.close(1000);
    },
  };
}

function stdinOf(socket: WebSocket): Readable {
  const stdin = new Readable({
    highWaterMark: streamBufferBytes,
    read() {
      if (socket.isPaused) socket.resume();
    },
    destroy(error, callback) {
      if (socket.isPaused) socket.resume();
      callback(error);
    },
  });
  // An error on stdin terminates the connection, which aborts `signal`.
  stdin.on('error', () => socket.terminate());
  return stdin;
}

function outputOf(socket: WebSocket, connection: Duplex, encoding: Encoding, channel: number): Writable {
  const output = new Writable({
    highWaterMark: streamBufferBytes,
    write(chunk: Buffer, _encoding, callback) {
      const sent =
        encoding === 'binary' ? sendBinary(connection, channel, chunk) : send(socket, encoding, channel, chunk);
      sent.then(() => callback(), callback);
    },
  });
  output.on('error', () => socket.terminate());
  return output;
}

/**
 * A fast path of {@link send} for binary output, the bulk of the traffic. It builds the frame in one buffer and writes
 * it once. `ws` would write the header and the payload separately, and TLS would then copy them together.
 */
function sendBinary(connection: Duplex, channel: number, payload: Buffer): Promise<void> {
  const length = payload.length + 1;
  const headBytes = length < 126 ? 2 : length < 65_536 ? 4 : 10;
  const frame = Buffer.allocUnsafe(headBytes + length);
  // A final binary frame. Server frames are not masked.
  frame[0] = 0x82;
  frame[1] = headBytes === 2 ? length : headBytes === 4 ? 126 : 127;
  if (headBytes === 4) frame.writeUInt16BE(length, 2);
  if (headBytes === 10) frame.writeBigUInt64BE(BigInt(length), 2);
  frame[headBytes] = channel;
  payload.copy(frame, headBytes + 1);
  return new Promise((resolve) => {
    if (connection.writable) connection.write(frame, () => resolve());
    else resolve();
  });
}

/** Resolves when the bytes were handed to the operating system, or the connection is gone. */
function send(socket: WebSocket, encoding: Encoding, channel: number, payload: Buffer): Promise<void> {
  const message =
    encoding === 'base64'
      ? `${channel}${payload.toString('base64')}`
      : Buffer.concat([Buffer.from([channel]), payload]);
  return new Promise((resolve) => {
    socket.send(message, { binary: encoding === 'binary' }, () => resolve());
  });
}

type Encoding = 'binary' | 'base64';

function decode(message: Buffer, encoding: Encoding): { channel: number | undefined; payload: Buffer } {
  const payload = message.subarray(1);
  if (encoding === 'binary') return { channel: message[0], payload };
  return { channel: (message[0] ?? 0) - digitZero, payload: Buffer.from(payload.toString('latin1'), 'base64') };
}

const digitZero = '0'.charCodeAt(0);

/** Returns the payload for the error channel, or undefined if nothing is sent. */
function encodeOutcome(outcome: Status, protocol: WebSocketProtocol): string | undefined {
  if (protocol.startsWith('v')) return JSON.stringify(outcome);
  return outcome.status === 'Success' ? undefined : outcome.message;
}

function endOutput(output: Writable | undefined): Promise<void> {
  return new Promise((resolve) => {
    if (!output || output.destroyed) resolve();
    else output.once('close', resolve).end();
  });
}
