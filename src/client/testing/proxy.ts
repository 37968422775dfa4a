/** An HTTP or SOCKS5 proxy for one test. It requires credentials, and connects every tunnel to one local port. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { onTestFinished } from 'vitest';

/** Returns the requested destination, or undefined after a refusal. */
type Handshake = (socket: Socket, credentials: string) => Promise<string | undefined>;

const next = async (socket: Socket): Promise<Buffer> => (await once(socket, 'data'))[0];

const handshakes: Record<'http' | 'socks5', Handshake> = {
  async http(socket, credentials) {
    const head = String(await next(socket));
    const isKnown = head.includes(`Basic ${btoa(credentials)}\r\n`);
    socket.write(`HTTP/1.1 ${isKnown ? '200 OK' : '407 Proxy Authentication Required'}\r\n\r\n`);
    return isKnown ? head.split(' ')[1] : undefined;
  },
  async socks5(socket, credentials) {
    await next(socket);
    socket.write(Buffer.of(5, 2));
    const login = await next(socket);
    const userEnd = 2 + login[1]!;
    const isKnown = `${login.subarray(2, userEnd)}:${login.subarray(userEnd + 1)}` === credentials;
    socket.write(Buffer.of(1, isKnown ? 0 : 1));
    if (!isKnown) return undefined;
    const request = await next(socket);
    socket.write(Buffer.of(5, 0, 0, 1, 0, 0, 0, 0, 0, 0));
    const host = request[3] === 1 ? request.subarray(4, -2).join('.') : request.subarray(5, -2);
    return `${host}:${request.readUInt16BE(request.length - 2)}`;
  },
};

async function listen(accept: (socket: Socket) => unknown): Promise<number> {
  const server = createServer((socket) => accept(socket.on('error', () => undefined)));
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return (server.address() as AddressInfo).port;
}

/** `trapPort` counts and resets connections, to show whether a client bypasses the proxy. */
export async function startProxy(scheme: keyof typeof handshakes, credentials: string, serverPort: number) {
  const targets = new Set<string>();
  let trapped = 0;
  const port = await listen(async (socket) => {
    const target = await handshakes[scheme](socket, credentials).catch(() => undefined);
    if (!target) return socket.end();
    targets.add(target);
    const server = connect(serverPort, '127.0.0.1').on('error', () => socket.destroy());
    return socket
      .on('close', () => server.destroy())
      .pipe(server)
      .pipe(socket);
  });
  const trapPort = await listen((socket) => {
    trapped++;
    socket.resetAndDestroy();
  });
  return { host: `127.0.0.1:${port}`, trapPort, targets, trapped: () => trapped };
}
