import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer, request, type Server } from 'node:https';
import { type AddressInfo, connect, createServer as createTcpServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import { holdLifeline, type Lifeline, lifelineHeader } from '../lib/cluster-protocol/lifeline.ts';
import { formatMasters, type KnownMasters, mastersHeader } from '../lib/cluster-protocol/masters-header.ts';
import { readKept } from '../lib/fs/state-file.ts';
import { silentLogger } from '../lib/logger.ts';
import { freePort } from '../lib/testing/free-port.ts';
import { ownHost } from '../lib/testing/own-host.ts';
import { adminCertificate, masterCertificate } from '../pki/identities.ts';
import { PkiDirectory } from '../pki/pki-directory.ts';
import { type LoadBalancer, startLoadBalancer } from './load-balancer.ts';
import { parseAddress } from './parse-address.ts';

/** A generous timeout, because a first connection takes a while on a busy machine. */
const patienceMs = 10_000;

interface Master {
  readonly name: string;
  readonly server: Server;
  readonly address: string;
  readonly sockets: Set<Socket>;
  ready: boolean;
  /** The master responds to nothing, but keeps its connections open. */
  silent?: boolean;
  /** The master responds to everything except health checks. */
  holdsChecks?: boolean;
  lifeline?: Lifeline;
  /** The list of masters that this master reports. */
  tells?: KnownMasters;
}

/**
 * The tests use fake masters: HTTPS servers with client certificates that serve `/readyz`, `/name`, and `/stream`,
 * which responds and stays open.
 */
describe('startLoadBalancer', () => {
  let folder: string;
  let pki: PkiDirectory;
  const cleanups: (() => unknown)[] = [];

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'trimast-lb-'));
    pki = new PkiDirectory(folder);
    await pki.init('test');
    await pki.ensure('master', masterCertificate({ name: 'm', addresses: [ownHost], clusterDomain: 'cluster.local' }));
    await pki.ensure('admin', adminCertificate);
  }, 60_000);
  afterEach(async () => {
    for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
  });
  afterAll(() => rmSync(folder, { recursive: true, force: true }));

  const tlsOptions = (name: string) => {
    const files = pki.files(name);
    return { ca: readFileSync(files.caFile), cert: readFileSync(files.certFile), key: readFileSync(files.keyFile) };
  };

  async function startMaster(name: string, port?: number): Promise<Master> {
    const sockets = new Set<Socket>();
    const server = createServer(
      { ...tlsOptions('master'), requestCert: true, rejectUnauthorized: true },
      (call, response) => {
        if (master.silent || (master.holdsChecks && call.url === '/readyz')) return;
        if (master.lifeline) response.setHeader(lifelineHeader, master.lifeline.port);
        if (master.tells) response.setHeader(mastersHeader, formatMasters(master.tells));
        if (call.url === '/readyz') response.writeHead(master.ready ? 200 : 500).end();
        else if (call.url === '/name') response.end(name);
        else response.write(name);
      },
    );
    server.on('connection', (socket: Socket) => {
      sockets.add(socket);
      socket.once('close', () => sockets.delete(socket));
    });
    server.listen(port ?? (await freePort()), ownHost);
    await new Promise((resolve) => server.once('listening', resolve));
    const address = `${ownHost}:${(server.address() as AddressInfo).port}`;
    const master: Master = { name, server, address, sockets, ready: true };
    cleanups.push(() => kill(master));
    return master;
  }

  async function kill(master: Master): Promise<void> {
    const closed = new Promise((resolve) => master.server.close(resolve));
    for (const socket of master.sockets) socket.resetAndDestroy();
    await closed;
  }

  async function start(backends: { name: string; address: string }[], checkIntervalMs = 20): Promise<LoadBalancer> {
    const balancer = await startLoadBalancer(
      { listen: '127.0.0.1:0', backends, tls: pki.files('admin'), checkIntervalMs },
      silentLogger,
    );
    cleanups.push(() => balancer.close());
    return balancer;
  }

  function get(balancer: LoadBalancer, path: string): Promise<string> {
    return new Promise((resolve, reject) => {
      const call = request(
        { ...tlsOptions('admin'), host: '127.0.0.1', port: balancer.port, path, agent: false },
        (response) => {
          let body = '';
          response.on('data', (chunk) => {
            body += chunk;
          });
          response.once('end', () => resolve(body));
        },
      );
      call.once('error', reject).end();
    });
  }

  const healthy = (balancer: LoadBalancer) =>
    balancer
      .state()
      .filter((state) => state.healthy)
      .map((state) => state.name);

  it('discovers masters from health checks, and remembers them when all configured ones are gone', async () => {
    const [old, fresh] = [await startMaster('a'), await startMaster('c')];
    const mastersFile = join(folder, 'masters.json');
    const config = {
      listen: '127.0.0.1:0',
      backends: [old],
      tls: pki.files('admin'),
      checkIntervalMs: 20,
      mastersFile,
    };
    const both = [old, fresh].map(({ name, address }) => ({ name, address }));
    old.tells = { index: 7, masters: both };
    const first = await startLoadBalancer(config, silentLogger);
    cleanups.push(() => first.close());
    await vi.waitFor(() => expect(healthy(first)).toEqual(['a', 'c']), patienceMs);
    // The old master is still ready, but is no longer a member.
    old.tells = { index: 8, masters: both.slice(1) };
    await vi.waitFor(() => expect(readKept(mastersFile)).toHaveLength(1), patienceMs);
    for (let turn = 0; turn < 4; turn++) expect(await get(first, '/name')).toBe('c');
    await kill(old);
    const second = await startLoadBalancer(config, silentLogger);
    cleanups.push(() => second.close());
    await vi.waitFor(() => expect(healthy(second)).toEqual(['c']), patienceMs);
    expect(await get(second, '/name')).toBe('c');
  });

  it('takes over the address of its predecessor, but fails on an address in use if no predecessor is given', async () => {
    const master = await startMaster('a');
    const first = await start([master]);
    const listen = `127.0.0.1:${first.port}`;
    const config = { listen, backends: [master], tls: pki.files('admin'), checkIntervalMs: 20 };
    await expect(startLoadBalancer(config, silentLogger)).rejects.toThrow('is another program using it?');
    expect(await get(first, '/name')).toBe('a');
    let firstHasEnded: Promise<void> | undefined;
    const second = await startLoadBalancer(config, silentLogger, () => {
      // The predecessor closes only after the first attempt to listen.
      setTimeout(() => {
        firstHasEnded = first.close();
      }, 10);
    });
    cleanups.push(() => second.close());
    await firstHasEnded;
    expect(await get(second, '/name')).toBe('a');
  });

  it('tries the next master when one closes a new connection without sending data', async () => {
    // Imitates a master that has just closed its port: the connection is established, but never served.
    const ending = createTcpServer((socket) => socket.once('data', () => socket.resetAndDestroy()));
    await new Promise<void>((resolve) => ending.listen(0, ownHost, resolve));
    cleanups.push(() => ending.close());
    const master = await startMaster('b');
    master.ready = false;
    const address = `${ownHost}:${(ending.address() as AddressInfo).port}`;
    const balancer = await start([{ name: 'ending', address }, master], 60_000);
    expect(await get(balancer, '/name')).toBe('b');
  });

  it('spreads connections over the masters that are ready', async () => {
    const masters = await Promise.all([startMaster('a'), startMaster('b'), startMaster('c')]);
    masters[2]!.ready = false;
    const balancer = await start(masters);
    await expect.poll(() => healthy(balancer)).toEqual(['a', 'b']);
    const names = new Set<string>();
    for (let index = 0; index < 6; index++) names.add(await get(balancer, '/name'));
    expect(names).toEqual(new Set(['a', 'b']));
  });

  it('tries the next master when one refuses the connection, without the client noticing', async () => {
    const alive = await startMaster('alive');
    const dead = await startMaster('dead');
    await kill(dead);
    const balancer = await start([dead, alive], 60_000);
    const names = await Promise.all([1, 2, 3, 4].map(() => get(balancer, '/name')));
    expect(names).toEqual(['alive', 'alive', 'alive', 'alive']);
  });

  it('ejects a dead master at once, without waiting for the next health check', async () => {
    const [first, second] = await Promise.all([startMaster('first'), startMaster('second')]);
    const balancer = await start([first, second], 60_000);
    await expect.poll(() => healthy(balancer)).toEqual(['first', 'second']);
    await kill(first);
    await expect.poll(() => healthy(balancer)).toEqual(['second']);
  });

  it('closes the connections of a master whose lifeline breaks while its sockets are still open', async () => {
    const [dying, other] = await Promise.all([startMaster('dying'), startMaster('other')]);
    dying.lifeline = await holdLifeline(ownHost, 0);
    const balancer = await start([dying, other], 60_000);
    await expect.poll(() => healthy(balancer)).toEqual(['dying', 'other']);
    const clients = [1, 2].map(() => connect({ host: '127.0.0.1', port: balancer.port }));
    let cut = 0;
    for (const client of clients) client.on('close', () => cut++).on('error', () => {});
    await expect.poll(() => dying.sockets.size).toBe(2);
    dying.lifeline.release();
    await expect.poll(() => [cut, ...healthy(balancer)]).toEqual([1, 'other']);
    expect(await Promise.all([1, 2, 3].map(() => get(balancer, '/name')))).toEqual(['other', 'other', 'other']);
    for (const client of clients) client.destroy();
  });

  it('uses a master again once it responds', async () => {
    const first = await startMaster('first');
    const balancer = await start([first]);
    await expect.poll(() => healthy(balancer)).toEqual(['first']);
    await kill(first);
    await expect.poll(() => healthy(balancer)).toEqual([]);
    await startMaster('first', parseAddress(first.address).port);
    await expect.poll(() => healthy(balancer)).toEqual(['first']);
  });

  it('keeps open connections when their master becomes unready', async () => {
    const master = await startMaster('a');
    const balancer = await start([master]);
    await expect.poll(() => healthy(balancer)).toEqual(['a']);
    const body = await new Promise<NodeJS.ReadableStream>((resolve, reject) => {
      request(
        { ...tlsOptions('admin'), host: '127.0.0.1', port: balancer.port, path: '/stream', agent: false },
        resolve,
      )
        .once('error', reject)
        .end();
    });
    let closed = false;
    body.on('close', () => {
      closed = true;
    });
    body.on('error', () => {
      closed = true;
    });
    await new Promise((resolve) => body.once('data', resolve));
    master.ready = false;
    await expect.poll(() => healthy(balancer)).toEqual([]);
    master.ready = true;
    await expect.poll(() => healthy(balancer)).toEqual(['a']);
    expect(closed).toBe(false);
  });

  it('treats a master with late health checks as healthy, and prefers it to a master that is not ready', async () => {
    const [unready, busy, quick] = await Promise.all(['unready', 'busy', 'quick'].map((name) => startMaster(name)));
    unready!.ready = false;
    const limits = { checkIntervalMs: 10, checkTimeoutMs: 200, unresponsiveMs: 3_600_000 };
    const config = { listen: '127.0.0.1:0', backends: [unready!, busy!, quick!], tls: pki.files('admin'), ...limits };
    const balancer = await startLoadBalancer(config, silentLogger);
    cleanups.push(() => balancer.close());
    await expect.poll(() => healthy(balancer), { timeout: patienceMs }).toEqual(['busy', 'quick']);
    busy!.holdsChecks = true;
    // Waits until the balancer has abandoned one check and opened a new connection.
    await new Promise((resolve) => busy!.server.once('connection', resolve));
    expect(healthy(balancer)).toEqual(['busy', 'quick']);
    await expect.poll(() => get(balancer, '/name'), { timeout: patienceMs }).toBe('quick');
    await kill(quick!);
    expect(await get(balancer, '/name')).toBe('busy');
  }, 60_000);

  it('closes the connections of a silent master only once another master is ready', async () => {
    const [silent, other] = await Promise.all([startMaster('silent'), startMaster('other')]);
    other.ready = false;
    const backends = [silent, other];
    const tls = pki.files('admin');
    const limits = { checkIntervalMs: 10, checkTimeoutMs: 20, unresponsiveMs: 40 };
    const balancer = await startLoadBalancer({ listen: '127.0.0.1:0', backends, tls, ...limits }, silentLogger);
    cleanups.push(() => balancer.close());
    await expect.poll(() => healthy(balancer)).toEqual(['silent']);
    const client = connect({ host: '127.0.0.1', port: balancer.port });
    let cut = false;
    client.on('error', () => {
      cut = true;
    });
    client.on('close', () => {
      cut = true;
    });
    await expect.poll(() => silent.sockets.size).toBeGreaterThan(1);
    silent.silent = true;
    await expect.poll(() => healthy(balancer)).toEqual([]);
    await new Promise((resolve) => setTimeout(resolve, 5 * limits.unresponsiveMs));
    expect(cut).toBe(false);
    other.ready = true;
    await expect.poll(() => cut).toBe(true);
  });

  it('closes the connections of a master that stays unready, once another master is ready', async () => {
    const [cutOff, other] = await Promise.all([startMaster('cut-off'), startMaster('other')]);
    other.ready = false;
    const limits = { checkIntervalMs: 10, checkTimeoutMs: patienceMs, unresponsiveMs: 40 };
    const config = { listen: '127.0.0.1:0', backends: [cutOff, other], tls: pki.files('admin'), ...limits };
    const balancer = await startLoadBalancer(config, silentLogger);
    cleanups.push(() => balancer.close());
    await expect.poll(() => healthy(balancer)).toEqual(['cut-off']);
    const client = connect({ host: '127.0.0.1', port: balancer.port }).on('error', () => undefined);
    await expect.poll(() => cutOff.sockets.size).toBeGreaterThan(1);
    cutOff.ready = false;
    await expect.poll(() => healthy(balancer)).toEqual([]);
    await new Promise((resolve) => setTimeout(resolve, 5 * limits.unresponsiveMs));
    expect(client.destroyed).toBe(false);
    other.ready = true;
    await expect.poll(() => client.destroyed).toBe(true);
  });

  it('forwards a half-close and all bytes', async () => {
    const echo = createTcpServer({ allowHalfOpen: true }, (socket) => {
      const chunks: Buffer[] = [];
      socket.on('data', (chunk: Buffer) => chunks.push(chunk));
      socket.once('end', () => socket.end(Buffer.concat(chunks)));
      socket.on('error', () => socket.destroy());
    });
    echo.listen(0, '127.0.0.1');
    await new Promise((resolve) => echo.once('listening', resolve));
    cleanups.push(() => echo.close());
    const balancer = await start([{ name: 'echo', address: `127.0.0.1:${(echo.address() as AddressInfo).port}` }]);
    const sent = Buffer.alloc(3_000_000, 'trimast');
    const received = await new Promise<Buffer>((resolve, reject) => {
      const chunks: Buffer[] = [];
      const socket = connect({ host: '127.0.0.1', port: balancer.port });
      socket.on('data', (chunk: Buffer) => chunks.push(chunk));
      socket.once('end', () => resolve(Buffer.concat(chunks)));
      socket.once('error', reject);
      socket.end(sent);
    });
    expect(received.equals(sent)).toBe(true);
    await expect.poll(() => balancer.state()[0]!.connections).toBe(0);
  });

  it('refuses the client when no master accepts connections', async () => {
    const dead = await startMaster('dead');
    await kill(dead);
    const balancer = await start([dead]);
    await expect(get(balancer, '/name')).rejects.toThrow();
  });

  it('fails with an error that names the listen address if that address is in use', async () => {
    const master = await startMaster('a');
    await expect(
      startLoadBalancer({ listen: master.address, backends: [master], tls: pki.files('admin') }, silentLogger),
    ).rejects.toThrow(master.address);
  });
});

describe('parseAddress', () => {
  it('parses host:port and [v6]:port, and rejects malformed addresses', () => {
    expect(parseAddress('10.0.0.1:6443')).toEqual({ host: '10.0.0.1', port: 6443 });
    expect(parseAddress('[::1]:0')).toEqual({ host: '::1', port: 0 });
    for (const wrong of ['', 'host', 'host:', 'host:70000', '::1:80', 'a b:1'])
      expect(() => parseAddress(wrong)).toThrow(RangeError);
  });
});
