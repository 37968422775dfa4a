/** Bridges gRPC port forwarding to the REST API's port-forward, using kubectl's protocol (SPDY/3.1). */
import { duplexPair } from 'node:stream';
import { text } from 'node:stream/consumers';
import { fromBinary } from '@bufbuild/protobuf';
import { ApiError } from '../../api/status.ts';
import { resourcePath } from '../../client/paths.ts';
import { PortInputSchema, type PortStart } from '../../gen/trimast/call/v1/call_pb.ts';
import { SpdySession, type SpdyStream } from '../../lib/spdy/index.ts';
import type { Call } from './call.ts';
import { messagesOf } from './frames.ts';
import type { Method } from './methods.ts';
import { message } from './objects.ts';
import { askForUpgrade, readHead, type Upgrade } from './upgraded.ts';

const maxPort = 65_535;
const protocol = 'portforward.k8s.io';
const broken = 'the connection to the pod was lost';

/**
 * Resolves when the pod has closed the connection, or the client has disconnected.
 *
 * @throws ApiError
 */
export async function forwardPort(method: Method, call: Call, upgrade: Upgrade): Promise<void> {
  const inputs = messagesOf(call.body);
  const first = await inputs.next();
  const start = first.done ? undefined : fromBinary(PortInputSchema, first.value).input;
  if (start?.case !== 'start') throw new ApiError('BadRequest', 'the first message of the stream must be `start`');
  const session = await connect(method, start.value, call, upgrade);
  call.begin();
  const close = () => session.destroy();
  call.onOver(close);
  try {
    const headers = { port: String(start.value.port), requestid: '0' };
    const errors = session.openStream({ ...headers, streamtype: 'error' });
    const data = session.openStream({ ...headers, streamtype: 'data' });
    // Prevents unhandled `error` events from writes that fail after reading has finished. Earlier errors reach the code
    // that reads these streams.
    for (const stream of [errors, data]) stream.on('error', () => undefined);
    errors.end();
    const said = text(errors).catch(() => '');
    // Input that arrives after the pod has closed the connection is discarded.
    giveInput(inputs, data).catch(() => data.destroy());
    const lost = await giveOutput(data, call);
    const failure = (await said).trim();
    if (failure || lost) throw new ApiError('ServiceUnavailable', failure || broken);
  } finally {
    call.offOver(close);
    session.close();
  }
}

/**
 * @throws ApiError if the name or port is invalid, the REST API rejects the request, or the connection closes before
 * the upgrade
 */
async function connect(
  { definition, subresource }: Method,
  { namespace, name, port }: PortStart,
  call: Call,
  upgrade: Upgrade,
): Promise<SpdySession> {
  if (name === '') throw new ApiError('BadRequest', 'name: Required value');
  if (port < 1 || port > maxPort) throw new ApiError('BadRequest', `port: Invalid value: ${port}: 1 to ${maxPort}`);
  const [near, far] = duplexPair();
  const url = `${resourcePath(definition, namespace, name, subresource)}?ports=${port}`;
  const headers = { upgrade: 'SPDY/3.1', 'x-stream-protocol-version': protocol };
  const refused = askForUpgrade(upgrade, call, { method: 'POST', url, headers }, far, Buffer.alloc(0)).then(() => {
    throw new ApiError('ServiceUnavailable', broken);
  });
  const { rest } = await Promise.race([readHead(near), refused]);
  // Ignores a later rejection, because from here on the SPDY streams report the end of the connection.
  refused.catch(() => undefined);
  if (rest.length > 0) near.unshift(rest);
  return new SpdySession(near, { role: 'client' });
}

async function giveInput(inputs: AsyncIterable<Buffer>, data: SpdyStream): Promise<void> {
  for await (const bytes of inputs) {
    const { input } = fromBinary(PortInputSchema, bytes);
    if (input.case !== 'data' || data.write(input.value)) continue;
    await new Promise((resolve) => data.once('drain', resolve).once('close', resolve));
  }
  data.end();
}

/** Forwards the pod's data to the client. Resolves to true if the stream failed. */
async function giveOutput(data: SpdyStream, call: Call): Promise<boolean> {
  try {
    for await (const bytes of data.iterator({ destroyOnReturn: false })) await call.write(message(1, bytes as Buffer));
    return false;
  } catch {
    return true;
  }
}
