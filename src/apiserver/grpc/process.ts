/**
 * Bridges gRPC exec and attach to the REST API through an in-process WebSocket. In `v5.channel.k8s.io`, the first byte
 * of each message names its channel.
 */
import { duplexPair } from 'node:stream';
import { fromBinary, toBinary } from '@bufbuild/protobuf';
import { type RawData, WebSocket } from 'ws';
import { ApiError, type Status } from '../../api/status.ts';
import { resourcePath } from '../../client/paths.ts';
import {
  type ProcessInput,
  ProcessInputSchema,
  ProcessOutputSchema,
  type ProcessStart,
} from '../../gen/trimast/call/v1/call_pb.ts';
import { sleep } from '../../lib/async/sleep.ts';
import type { Call } from './call.ts';
import { messagesOf } from './frames.ts';
import type { Method } from './methods.ts';
import { askForUpgrade, readHead, type Upgrade } from './upgraded.ts';

const channels = { stdin: 0, stdout: 1, stderr: 2, error: 3, resize: 4, close: 255 } as const;
const protocol = 'v5.channel.k8s.io';
/**
 * The limit on input that is buffered in the WebSocket, waiting to be sent. Beyond it, reading from the client pauses.
 */
const maxBufferedBytes = 1024 * 1024;
const drainPollMs = 20;

/**
 * Resolves when the command has exited, or the client has disconnected.
 *
 * @throws ApiError
 */
export async function runProcess(method: Method, call: Call, upgrade: Upgrade): Promise<void> {
  const inputs = messagesOf(call.body);
  const first = await inputs.next();
  const start = first.done ? undefined : fromBinary(ProcessInputSchema, first.value).input;
  if (start?.case !== 'start') throw new ApiError('BadRequest', 'the first message of the stream must be `start`');
  const socket = await connect(call, urlOf(method, start.value), upgrade);
  call.begin();
  const close = () => socket.terminate();
  call.onOver(close);
  const output = takeOutput(socket, call);
  // Input that arrives after the command has exited is discarded.
  giveInput(inputs, socket).catch(() => socket.terminate());
  const outcome = await output;
  call.offOver(close);
  await call.write(
    toBinary(ProcessOutputSchema, {
      $typeName: 'trimast.call.v1.ProcessOutput',
      output: { case: 'exitCode', value: exitCodeOf(outcome) },
    }),
  );
}

function urlOf({ definition, subresource }: Method, start: ProcessStart): string {
  if (start.name === '') throw new ApiError('BadRequest', 'name: Required value');
  const query = new URLSearchParams({ stdout: 'true' });
  if (start.container) query.set('container', start.container);
  if (start.stdin) query.set('stdin', 'true');
  // A terminal has no separate stderr.
  query.set(start.tty ? 'tty' : 'stderr', 'true');
  for (const argument of start.command) query.append('command', argument);
  return `${resourcePath(definition, start.namespace, start.name, subresource)}?${query}`;
}

/** @throws ApiError if the REST API rejects the request or the WebSocket handshake fails */
function connect(call: Call, url: string, upgrade: Upgrade): Promise<WebSocket> {
  const [near, far] = duplexPair();
  return new Promise((resolve, reject) => {
    const socket = new WebSocket(`ws://master${url}`, protocol, {
      createConnection: () => near as never,
      perMessageDeflate: false,
    });
    socket.once('open', () => resolve(socket));
    socket.on('error', (error) => reject(new ApiError('ServiceUnavailable', error.message)));
    const ask = async (): Promise<void> => {
      // Reads the WebSocket client's handshake, and passes the API an equivalent request with the caller's identity.
      const { text, rest } = await readHead(far);
      const headers = {
        upgrade: 'websocket',
        'sec-websocket-version': '13',
        'sec-websocket-protocol': protocol,
        'sec-websocket-key': /^sec-websocket-key: *(\S+)/im.exec(text)?.[1],
      };
      await askForUpgrade(upgrade, call, { method: 'GET', url, headers }, far, rest);
    };
    ask().catch(reject);
  });
}

/**
 * Forwards stdout and stderr to the client, and resolves to the command's Status.
 *
 * @throws ApiError if the connection closes before the Status arrives
 */
function takeOutput(socket: WebSocket, call: Call): Promise<Status> {
  return new Promise((resolve, reject) => {
    socket.on('message', (raw: RawData) => {
      const bytes = raw as Buffer;
      const data = bytes.subarray(1);
      if (bytes[0] === channels.error) resolve(JSON.parse(data.toString()) as Status);
      else if (data.length > 0 && (bytes[0] === channels.stdout || bytes[0] === channels.stderr)) {
        const name = bytes[0] === channels.stdout ? 'stdout' : 'stderr';
        socket.pause();
        const message = { $typeName: 'trimast.call.v1.ProcessOutput', output: { case: name, value: data } } as const;
        call.write(toBinary(ProcessOutputSchema, message)).then(() => socket.resume(), reject);
      }
    });
    socket.once('close', () => reject(new ApiError('ServiceUnavailable', 'the connection to the container was lost')));
  });
}

async function giveInput(inputs: AsyncIterable<Buffer>, socket: WebSocket): Promise<void> {
  const send = (channel: number, data: Uint8Array) => socket.send(Buffer.concat([Buffer.from([channel]), data]));
  for await (const bytes of inputs) {
    const { input }: ProcessInput = fromBinary(ProcessInputSchema, bytes);
    if (input.case === 'stdin') send(channels.stdin, input.value);
    else if (input.case === 'resize') {
      const { width, height } = input.value;
      send(channels.resize, Buffer.from(JSON.stringify({ Width: width, Height: height })));
    }
    while (socket.bufferedAmount > maxBufferedBytes) await sleep(drainPollMs);
  }
  if (socket.readyState === WebSocket.OPEN) send(channels.close, Buffer.from([channels.stdin]));
}

/** @throws ApiError if the Status reports a failure other than an exit code */
function exitCodeOf(outcome: Status): number {
  if (outcome.status === 'Success') return 0;
  const exit = outcome.details?.causes?.find(({ reason }) => reason === 'ExitCode');
  if (exit) return Number(exit.message);
  throw ApiError.fromStatus(outcome);
}
