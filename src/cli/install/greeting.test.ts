import { connect, type Socket } from 'node:net';
import { expect, test } from 'vitest';
import { freePort } from '../../lib/testing/free-port.ts';
import { ownHost } from '../../lib/testing/own-host.ts';
import type { Contact } from './contact.ts';
import { checkReachable } from './greeting.ts';

const contactThat = (ask: () => Promise<object>) => ({ ask }) as unknown as Contact;

test('checkReachable returns even if a peer keeps its connection to a probed port open', async () => {
  const port = await freePort();
  let peer: Socket | undefined;
  const contact = contactThat(async () => {
    peer = connect({ host: ownHost, port, allowHalfOpen: true });
    peer.on('error', () => undefined);
    await new Promise((resolve) => peer!.once('data', resolve));
    await new Promise((resolve) => peer!.write('a greeting of its own', resolve));
    return { from: '127.0.0.1', problems: {} };
  });
  await checkReachable(contact, ownHost, [port]);
  peer!.destroy();
});

test('names the closed ports and the master that probed them', async () => {
  const port = await freePort();
  const contact = contactThat(async () => ({ from: '10.0.0.11', problems: { [port]: 'no answer' } }));
  await expect(checkReachable(contact, ownHost, [port])).rejects.toThrow(
    new RegExp(`master at 10\\.0\\.0\\.11 cannot reach.*port ${port} \\(no answer\\): open TCP ${port}`),
  );
});
