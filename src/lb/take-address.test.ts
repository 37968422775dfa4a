import { createServer } from 'node:net';
import { expect, test, vi } from 'vitest';
import { takeAddress } from './take-address.ts';

test.each([
  ['EADDRINUSE', /EADDRINUSE; is another program using it\?$/],
  ['EACCES', /EACCES$/],
])('takeAddress asks whether another program uses the address only for EADDRINUSE (%s)', async (code, message) => {
  const server = createServer();
  vi.spyOn(server, 'listen').mockImplementation(() => {
    server.emit('error', Object.assign(new Error(code), { code }));
    return server;
  });
  await expect(takeAddress(server, { host: '127.0.0.1', port: 0 }, undefined)).rejects.toThrow(message);
});
