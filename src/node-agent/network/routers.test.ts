import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { systemClock } from '../../lib/clock.ts';
import { silentLogger } from '../../lib/logger.ts';
import { ownHost } from '../../lib/testing/own-host.ts';
import { decodeMessages } from '../../network/bgp/messages.ts';
import { NetworkView } from '../../network/view.ts';
import { Routers } from './routers.ts';

// A router with graceful restart keeps the routes unless it gets a notification.
test.each([
  ['stop', ['open']],
  ['leave', ['open', 'notification']],
] as const)('after %s(), the router has received the BGP messages %j', async (how, expected) => {
  const router = createServer();
  await once(router.listen(0, ownHost), 'listening');
  const view = new NetworkView();
  view.bgp = { asn: 1, peers: [{ address: ownHost, port: (router.address() as AddressInfo).port, asn: 2 }] };
  const node = { metadata: { name: 'n' }, status: { addresses: [{ type: 'InternalIP', address: ownHost }] } };
  view.apply([{ resource: 'nodes', key: 'n', object: node }], 1n);
  const routers = new Routers({
    nodeName: 'n',
    view,
    onEvent() {},
    random: () => 0,
    clock: systemClock,
    logger: silentLogger,
  });
  onTestFinished(() => void [routers.stop(), router.close()]);
  const [socket] = (await once(router, 'connection')) as [Socket];
  const heard: Buffer[] = [];
  await once(
    socket.on('data', (piece: Buffer) => heard.push(piece)),
    'data',
  );
  routers[how]();
  await once(socket, 'end');
  expect(decodeMessages(Buffer.concat(heard)).messages.map(({ type }) => type)).toEqual(expected);
});
