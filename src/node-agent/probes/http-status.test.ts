import { type AddressInfo, createServer, type Server } from 'node:net';
import { afterEach, expect, it } from 'vitest';
import { httpAnswer, httpStatus } from './http-status.ts';

let server: Server | undefined;
afterEach(() => server?.close());

/** Starts a server that responds to each connection with these chunks, in order. */
async function answering(...pieces: string[]): Promise<{ port: number; heard: () => string }> {
  let heard = '';
  server = createServer((socket) => {
    socket.on('error', () => undefined);
    socket.on('data', async (chunk) => {
      heard += chunk.toString();
      for (const piece of pieces) {
        socket.write(piece);
        await new Promise((resolve) => setTimeout(resolve, 5));
      }
    });
  });
  await new Promise<void>((resolve) => server?.listen(0, '127.0.0.1', resolve));
  return { port: (server.address() as AddressInfo).port, heard: () => heard };
}

const ask = (port: number, more: object = {}, timeoutMs = 5_000) =>
  httpStatus({ host: '127.0.0.1', port, path: '/a?b=c', headers: { accept: '*/*' }, ...more }, timeoutMs);

it('sends one request, skips 1xx responses, and reads a status line split across chunks', async () => {
  const { port, heard } = await answering('HTTP/1.1 103 Early Hints\r\nlink: x\r\n\r\nHTTP/1.', '1 404 Not Found\r\n');
  expect(await ask(port)).toBe(404);
  expect(heard()).toBe(`GET /a?b=c HTTP/1.1\r\nhost: 127.0.0.1:${port}\r\naccept: */*\r\n\r\n`);
});

it('keeps the body that arrives with a redirect', async () => {
  const { port } = await answering('HTTP/1.1 302 Found\r\nLocation: /b\r\n\r\nmoved');
  const answer = await httpAnswer({ host: '127.0.0.1', port, path: '/', headers: {} }, 5_000);
  expect(answer).toEqual({ status: 302, location: '/b', body: 'moved' });
});

it('allows a custom Host header, and rejects header and path injection', async () => {
  const { port, heard } = await answering('HTTP/1.0 200 OK\r\n\r\n');
  expect(await ask(port, { headers: { host: 'example.test' } })).toBe(200);
  expect(heard()).toContain('host: example.test\r\n');
  await expect(ask(port, { headers: { a: 'b\r\nc: d' } })).rejects.toThrow(/[Ii]nvalid/);
  await expect(ask(port, { path: '/ HTTP/1.1\r\nx: y' })).rejects.toThrow('invalid character in path');
});

it('fails on a response that is not HTTP, and on a timeout', async () => {
  await expect(ask((await answering('SSH-2.0-x\r\n')).port)).rejects.toThrow('malformed HTTP response');
  server?.close();
  await expect(ask((await answering('HTTP/1.1')).port, {}, 50)).rejects.toThrow('context deadline exceeded');
});
