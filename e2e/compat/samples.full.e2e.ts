/** Extracts code samples from the pages in docs/integrate and runs them unchanged, usually twice in a row. */
import { execFile } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { dirname, join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { credentials } from '@grpc/grpc-js';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { Cluster } from '../support/cluster.ts';

const root = resolve(import.meta.dirname, '../..');
const cluster = new Cluster();
/** Stands in for the repository root, so that samples leave no files in the real one. */
const work = join(cluster.dir, 'work');
const timeout = 600_000;

const page = (name: string) => readFileSync(join(root, `docs/integrate/${name}.md`), 'utf8');
const block = (name: string, language: string) =>
  new RegExp(`^\`\`\`${language}\n(.*?)^\`\`\``, 'ms').exec(page(name))![1]!;

async function shell(script: string): Promise<string> {
  const python = process.env.TRIMAST_PYTHON;
  const PATH = [root, dirname(process.execPath), python ? dirname(python) : [], process.env.PATH].flat().join(':');
  const env = { ...process.env, PATH, KUBECONFIG: cluster.kubeconfig, TRIMAST_DIR: cluster.dir };
  // Passes --norc, because with a socket as its input bash would read ~/.bashrc, which may change PATH.
  const { stdout } = await promisify(execFile)('bash', ['--norc', '-ec', script], {
    cwd: work,
    env,
    timeout: timeout / 2,
  }).catch((error) => Promise.reject(new Error(`${error.message}\n${error.stdout}`)));
  return stdout;
}

const twice = async (script: string) => [await shell(script), await shell(script)];

beforeAll(async () => {
  await cluster.up('--masters', '1', '--workers', '1');
  // Loads the image locally, because tests cannot reach a public registry.
  await cluster.must('image', 'load', cluster.busyboxArchive, '--name', 'docker.io/library/busybox:latest');
  for (const name of ['examples', 'proto']) cpSync(join(root, name), join(work, name), { recursive: true });
  mkdirSync(join(work, 'node_modules'));
  symlinkSync(root, join(work, 'node_modules/trimast'));
  for (const name of ['@grpc', '@types'])
    symlinkSync(join(root, 'node_modules', name), join(work, 'node_modules', name));
}, timeout);
afterAll(() => cluster.destroy());

// Omits Go and Java, which take minutes to build. src/apiserver/grpc/example-clients.test.ts runs them.
test.each(['Python', 'Node.js'])('grpc.md: %s', { timeout }, async (language) => {
  const row = page('grpc')
    .split('\n')
    .find((line) => line.startsWith(`| [${language}]`))!;
  const commands = row
    .split(' | ')
    .at(-1)!
    .match(/(?<=^`|<br>`)[^`]+/g)!;
  for (const output of await twice([block('grpc', 'sh'), ...commands].join('\n')))
    expect(output.match(/^run in typed-/gm)).toHaveLength(2);
});

describe('client.md', { timeout }, () => {
  test('the sample runs, and compiles as strict TypeScript', async () => {
    for (const file of ['client.mjs', 'client.mts']) writeFileSync(join(work, file), block('client', 'js'));
    for (const output of await twice('node client.mjs')) expect(output).toBe('blue\nkube-root-ca.crt\nsettings\n2\n');
    const options = '--ignoreConfig --strict --noEmit --module nodenext --target es2024 --types node';
    await shell(`${root}/node_modules/.bin/tsc ${options} --allowImportingTsExtensions --skipLibCheck client.mts`);
  });

  test('the longer example runs', async () => {
    for (const output of await twice('node examples/client/main.mjs')) expect(output).toContain('changed at');
  });

  test('CommonJS can require the client', async () => {
    expect(await shell(`node -p "require('trimast/client').kinds.pods.resource"`)).toBe('pods\n');
  });
});

describe('coordination.md', { timeout }, () => {
  test('the sample runs', async () => {
    writeFileSync(join(work, 'sample.mjs'), block('coordination', 'js'));
    for (const output of await twice(block('coordination', 'sh')))
      expect(output).toMatch(/^locked at revision \d+\na letter\n$/);
  });

  test('a partitioned lock holder is notified of the loss before the next holder starts with a higher revision', async () => {
    const example = (name: string) => import(`../../examples/coordination/${name}.mjs`);
    const [{ Etcd }, { hold }, { lead }] = await Promise.all(['lease', 'lock', 'election'].map(example));
    const { address, ports } = await cluster.leader();
    const sockets: Socket[] = [];
    const relay = createServer((near) => {
      const far = connect(ports.etcd!, address);
      sockets.push(
        near.on('error', () => undefined),
        far.on('error', () => undefined),
      );
      near.pipe(far).pipe(near);
    });
    await new Promise<void>((resolve) => relay.listen(0, '127.0.0.1', resolve));
    const pem = (name: string) => readFileSync(join(cluster.dir, 'pki', name));
    const tls = credentials.createSsl(pem('ca.crt'), pem('etcd-client.key'), pem('etcd-client.crt'));
    const first = new Etcd(`127.0.0.1:${(relay.address() as AddressInfo).port}`, tls);
    const second = new Etcd(`${address}:${ports.etcd}`, tls);
    onTestFinished(() => {
      for (const one of [first, second, relay]) one.close();
      for (const socket of sockets) socket.destroy();
    });

    type Work = (lost: AbortSignal, revision: bigint) => unknown;
    const acquire = (etcd: unknown, index: number, work: Work): Promise<unknown> =>
      index % 2 === 0 ? hold(etcd, `lock-${index}`, work) : lead(etcd, `office-${index}`, 'me', work);
    const holders: { lost: AbortSignal; revision: bigint; ended: Promise<unknown> }[] = [];
    for (let index = 0; index < 12; index++) {
      const held = Promise.withResolvers<{ lost: AbortSignal; revision: bigint }>();
      const ended = acquire(first, index, (lost, revision) => {
        held.resolve({ lost, revision });
        return new Promise((resolve) => lost.addEventListener('abort', resolve));
      });
      ended.catch(held.reject);
      holders.push({ ...(await held.promise), ended });
    }
    for (const socket of sockets) socket.unpipe();
    const successors = holders.map((old, index) =>
      acquire(second, index, (_, revision) => [old.lost.aborted, revision > old.revision]),
    );
    expect(await Promise.all(successors)).toEqual(holders.map(() => [true, true]));
    await Promise.all(holders.map(({ ended }) => ended));
  });
});
