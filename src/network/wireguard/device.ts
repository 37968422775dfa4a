/**
 * Creates, configures and removes the WireGuard device: the kernel's, or else that of `wireguard-go`. `wg` configures
 * both, and both outlive the agent.
 */
import { randomBytes } from 'node:crypto';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { tryProgram } from '../../lib/process/run-program.ts';
import { isMissingTool, runTool } from '../../lib/process/run-tool.ts';
import { devicePrefix, routeTable, wireguardPort } from './names.ts';
import { confinedKeyDirectory, removeKeyCopy, setPrivateKey, UnreadableKeyError } from './set-private-key.ts';
import { deviceCommands, parseDump, type WantedDevice } from './wg-commands.ts';

const startTimeoutMs = 10_000;
const maxMessageLength = 2_000;
const missingWg = 'encrypted pod traffic needs the program "wg": install the package wireguard-tools';
const missingDevice = 'encrypted pod traffic needs a kernel with WireGuard, or the package wireguard-go';

/**
 * Creates the device, and returns which implementation provides it.
 *
 * @throws Error if that fails; it names the package to install if `wg` or a WireGuard implementation is missing
 */
export async function createDevice(name: string): Promise<'kernel' | 'wireguard-go'> {
  await requireWg();
  try {
    await runTool('ip', ['link', 'add', name, 'type', 'wireguard']);
    return 'kernel';
  } catch (error) {
    if (!/Unknown device type|not supported/i.test((error as Error).message)) throw error;
  }
  await startUserspace(name);
  return 'wireguard-go';
}

/** Updates the device's settings and peers where they differ from `wanted`. @throws Error with the message of `wg` */
export async function configureDevice(
  name: string,
  wanted: WantedDevice,
  keyDirectory = confinedKeyDirectory,
): Promise<void> {
  await removeKeyCopy(name, keyDirectory);
  const present = parseDump(await runTool('wg', ['show', name, 'dump']));
  for (const settings of deviceCommands(present, wanted))
    if (settings[0] === 'private-key') await setPrivateKey(name, wanted.keyFile, keyDirectory);
    else
      await runTool('wg', ['set', name, ...settings]).catch((cause: Error) => {
        throw settings[0] === 'listen-port'
          ? new Error(`cannot listen on UDP port ${wireguardPort} for WireGuard: ${cause.message}`)
          : cause;
      });
}

/**
 * Removes the devices and routing rules of any agent. `wireguard-go` exits when its device is deleted. `namespaceFile`
 * selects another network namespace.
 */
export async function removeDevices(namespaceFile?: string): Promise<void> {
  const ip = (...args: string[]) =>
    namespaceFile === undefined ? runTool('ip', args) : runTool('nsenter', [`--net=${namespaceFile}`, 'ip', ...args]);
  const links = JSON.parse(await ip('-json', 'link', 'show')) as { ifname: string }[];
  for (const { ifname } of links) if (ifname.startsWith(devicePrefix)) await ip('link', 'delete', ifname);
  // Routing rules disappear with their namespace.
  if (namespaceFile !== undefined) return;
  for (const family of ['-4', '-6']) {
    // Listing fails on a kernel without policy routing or IPv6, which has no rules to delete either.
    const rules = await ip(family, 'rule', 'show', 'table', String(routeTable)).catch(() => '');
    for (const _ of rules.matchAll(/^\d+:/gm)) await ip(family, 'rule', 'delete', 'table', String(routeTable));
  }
}

/**
 * Returns why this host cannot encrypt pod traffic, or undefined. Needs root, and changes nothing except loading the
 * kernel module.
 */
export async function wireguardProblem(keyDirectory = confinedKeyDirectory): Promise<string | undefined> {
  const works = (program: string, ...args: string[]) =>
    runTool(program, args).then(
      () => true,
      () => false,
    );
  if (!(await works('wg', '--version'))) return missingWg;
  const unreadableKey = await keyProblem(keyDirectory);
  if (unreadableKey !== undefined) return unreadableKey;
  if (await works('wireguard-go', '--version')) return undefined;
  const inKernel = await works('unshare', '--net', 'ip', 'link', 'add', devicePrefix, 'type', 'wireguard');
  return inKernel ? undefined : missingDevice;
}

/** Sets a throwaway key on a device that does not exist. `wg` reads the key before it looks for the device. */
async function keyProblem(keyDirectory: string): Promise<string | undefined> {
  const directory = await mkdtemp(join(tmpdir(), 'trimast-wg-'));
  try {
    const file = join(directory, 'private.key');
    await writeFile(file, `${randomBytes(32).toString('base64')}\n`, { mode: 0o600 });
    return await setPrivateKey(devicePrefix, file, keyDirectory).then(
      () => undefined,
      (error: unknown) => (error instanceof UnreadableKeyError ? error.message : undefined),
    );
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

async function requireWg(): Promise<void> {
  await runTool('wg', ['--version']).catch((error: unknown) => {
    throw isMissingTool(error) ? new Error(missingWg) : error;
  });
}

/**
 * The program creates the device, forks and exits. It runs in its own session, so signals to the agent's process group
 * do not reach it.
 */
async function startUserspace(name: string): Promise<void> {
  // Pass only PATH. With LOG_LEVEL set, the daemon would keep the stdout pipe open.
  const env = { PATH: process.env.PATH };
  const { code, signal, stdout, startError } = await tryProgram('wireguard-go', [name], {
    env,
    cwd: '/',
    hasOwnGroup: true,
    stdio: ['ignore', 'pipe', 'ignore'],
    timeoutMs: startTimeoutMs,
  });
  if (startError) throw startError.code === 'ENOENT' ? new Error(missingDevice) : startError;
  const output = stdout.slice(-maxMessageLength).trim();
  if (code !== 0) throw new Error(`wireguard-go did not start: ${output || `exit status ${code ?? signal}`}`);
}
