/**
 * Provides a container engine for tests: the running engine if there is one, or else a private dockerd that leaves the
 * host's configuration alone and stops with the tests.
 */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { closeSync, existsSync, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs';
import { request } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { waitFor } from '../../support/cluster.ts';

const run = promisify(execFile);
const defaultSocket = '/var/run/docker.sock';
const startTimeoutMs = 30_000;
const stopTimeoutMs = 20_000;

export interface DockerEngine {
  stop(): Promise<void>;
}

/** Returns the reason why no engine is available, or undefined if one is. */
export async function engineUnavailable(): Promise<string | undefined> {
  if (process.platform !== 'linux') return 'the image takes the Node.js of this machine: it needs Linux';
  if (process.env.DOCKER_HOST || (await answers(defaultSocket))) return undefined;
  if (process.getuid?.() !== 0) return 'no container engine runs, and starting dockerd needs root';
  try {
    await run('dockerd', ['--version']);
    return undefined;
  } catch {
    return 'no container engine runs, and dockerd is missing (Debian package docker.io)';
  }
}

/** Uses the running container engine, or starts a private one and sets DOCKER_HOST for testcontainers. */
export async function startEngine(): Promise<DockerEngine> {
  // Disables Ryuk, the cleanup container of testcontainers, because its image would have to be pulled.
  process.env.TESTCONTAINERS_RYUK_DISABLED = 'true';
  if (process.env.DOCKER_HOST || (await answers(defaultSocket))) return { stop: async () => undefined };
  const engine = await startOwnEngine();
  process.env.DOCKER_HOST = engine.host;
  // Without this override, testcontainers looks up the host's address in a network that this engine does not have.
  process.env.TESTCONTAINERS_HOST_OVERRIDE = '127.0.0.1';
  return {
    async stop() {
      delete process.env.DOCKER_HOST;
      await engine.stop();
    },
  };
}

/** Starts a private dockerd, even if another engine is running. */
export async function startOwnEngine(): Promise<DockerEngine & { readonly host: string }> {
  const folder = mkdtempSync(join(tmpdir(), 'trimast-dockerd-'));
  const socket = join(folder, 'docker.sock');
  const log = openSync(join(folder, 'dockerd.log'), 'w');
  const places = ['data-root', 'exec-root'].flatMap((name) => [`--${name}`, join(folder, name)]);
  // Keeps dockerd from changing the host's iptables rules and forwarding, and from creating its default bridge.
  // Containers on a network that a test creates can reach each other and the host, but not the outside.
  const quiet = ['--iptables=false', '--ip6tables=false', '--ip-forward=false', '--ip-masq=false', '--bridge=none'];
  const daemon = spawn(
    'dockerd',
    [...places, '--pidfile', join(folder, 'pid'), '--host', `unix://${socket}`, ...quiet],
    {
      stdio: ['ignore', log, log],
    },
  );
  closeSync(log);
  try {
    await waitFor(
      'dockerd',
      async () => (daemon.exitCode === null ? answers(socket) : Promise.reject(ended(folder))),
      startTimeoutMs,
    );
  } catch (error) {
    await end(daemon);
    throw new Error(`dockerd did not start:\n${ended(folder).message}`, { cause: error });
  }
  return {
    host: `unix://${socket}`,
    async stop() {
      await end(daemon);
      await unmountWithin(folder);
      rmSync(folder, { recursive: true, force: true });
    },
  };
}

function ended(folder: string): Error {
  const file = join(folder, 'dockerd.log');
  return new Error(existsSync(file) ? readFileSync(file, 'utf8').split('\n').slice(-15).join('\n') : 'it said nothing');
}

async function end(daemon: ChildProcess): Promise<void> {
  if (daemon.exitCode !== null || daemon.signalCode !== null) return;
  const gone = new Promise((resolve) => daemon.once('exit', resolve));
  daemon.kill('SIGTERM');
  const timer = setTimeout(() => daemon.kill('SIGKILL'), stopTimeoutMs);
  await gone;
  clearTimeout(timer);
}

/** Unmounts everything below `folder`, because mounts that dockerd leaves behind would prevent its removal. */
async function unmountWithin(folder: string): Promise<void> {
  const mounts = readFileSync('/proc/self/mounts', 'utf8')
    .split('\n')
    .map((line) => line.split(' ')[1] ?? '')
    .filter((path) => path.startsWith(`${folder}/`));
  for (const path of mounts.reverse()) await run('umount', ['--lazy', path]);
}

function answers(socketPath: string): Promise<boolean> {
  return new Promise((resolve) => {
    const call = request({ socketPath, path: '/_ping', timeout: 2_000 }, (response) => {
      response.resume();
      resolve(response.statusCode === 200);
    });
    call.once('timeout', () => call.destroy(new Error('timeout')));
    call.once('error', () => resolve(false));
    call.end();
  });
}
