/** The client side of a SOCKS5 CONNECT (RFC 1928), with optional user name and password (RFC 1929). */
import { isIPv4 } from 'node:net';
import type { Duplex } from 'node:stream';

const version = 5;
const methods = { none: 0, password: 2 };
const connectCommand = 1;
const addressTypes = { ipv4: 1, name: 3, ipv6: 4 };

/**
 * Asks the proxy on `socket` to connect to the destination. The proxy resolves a host name.
 *
 * @throws Error if the proxy refuses the credentials or the destination; `socket` is then destroyed
 */
export async function socksTunnel(
  socket: Duplex,
  host: string,
  port: number,
  proxy: URL,
  signal: AbortSignal,
): Promise<Duplex> {
  const read = (count: number) => readExactly(socket, count, signal);
  try {
    const offered = proxy.username === '' ? [methods.none] : [methods.none, methods.password];
    socket.write(Buffer.of(version, offered.length, ...offered));
    const [spoken, method = -1] = await read(2);
    if (spoken !== version) throw new Error('it does not speak SOCKS5');
    if (!offered.includes(method)) throw new Error('it requires other credentials');
    if (method === methods.password) {
      const pair = [proxy.username, proxy.password].flatMap((text) => counted(decodeURIComponent(text)));
      socket.write(Buffer.of(1, ...pair));
      if ((await read(2))[1] !== 0) throw new Error('it refused the user name or password');
    }
    socket.write(Buffer.of(version, connectCommand, 0, ...encodeHost(host), port >> 8, port & 0xff));
    const [, reply, , type] = await read(4);
    if (reply !== 0) throw new Error(`it responded with the SOCKS5 error ${reply}`);
    // The response ends with the proxy's own address and port.
    const addressBytes = type === addressTypes.name ? (await read(1))[0]! : type === addressTypes.ipv6 ? 16 : 4;
    await read(addressBytes + 2);
    return socket;
  } catch (cause) {
    socket.destroy();
    signal.throwIfAborted();
    throw new Error(`the proxy ${proxy.host} did not connect to ${host} port ${port}: ${(cause as Error).message}`);
  }
}

/** An IPv6 address is sent as a name, which the proxy's resolver accepts too. */
function encodeHost(host: string): number[] {
  return isIPv4(host) ? [addressTypes.ipv4, ...host.split('.').map(Number)] : [addressTypes.name, ...counted(host)];
}

function counted(text: string): number[] {
  const bytes = Buffer.from(text);
  if (bytes.length > 255) throw new Error('SOCKS5 limits a host name, user name or password to 255 bytes');
  return [bytes.length, ...bytes];
}

function readExactly(socket: Duplex, count: number, signal: AbortSignal): Promise<Buffer> {
  const { promise, resolve, reject } = Promise.withResolvers<Buffer>();
  const closed = () => reject(new Error('it closed the connection'));
  const aborted = () => reject(signal.reason);
  const take = () => {
    const bytes: Buffer | null = socket.read(count);
    if (bytes?.length === count) resolve(bytes);
    else if (bytes || socket.destroyed) closed();
  };
  socket.on('readable', take).on('close', closed);
  signal.addEventListener('abort', aborted);
  if (signal.aborted) aborted();
  else take();
  return promise.finally(() => {
    socket.off('readable', take).off('close', closed);
    signal.removeEventListener('abort', aborted);
  });
}
