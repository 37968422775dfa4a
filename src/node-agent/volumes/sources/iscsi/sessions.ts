/** Reads the host's iSCSI sessions and their disks from /sys, without udev or any external program. */
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';

/** One path to a target. */
export interface Login {
  readonly target: string;
  /** HOST:PORT, as given at login. */
  readonly portal: string;
  /** The open-iscsi interface name. */
  readonly interface: string;
}

export interface Session extends Login {
  readonly id: number;
  /** Whether the session is logged in. While the connection is lost, I/O on its disks blocks or fails. */
  readonly isUp: boolean;
  /** Names of block devices, such as `sda`, by LUN. */
  readonly disks: ReadonlyMap<number, string>;
}

/** `sys` is /sys, or a test's substitute. */
export async function readSessions(sys: string): Promise<Session[]> {
  const folder = join(sys, 'class/iscsi_session');
  const names = await list(folder);
  const sessions = await Promise.all(names.map((name) => readSession(sys, folder, name)));
  return sessions.filter((session) => session !== undefined).toSorted((a, b) => a.id - b.id);
}

export function sessionOf(sessions: readonly Session[], login: Login): Session | undefined {
  return sessions.find((session) => isSame(session, login));
}

export function isSame(a: Login, b: Login): boolean {
  return a.target === b.target && a.portal === b.portal && a.interface === b.interface;
}

/** Returns undefined if the session has ended meanwhile. */
async function readSession(sys: string, folder: string, name: string): Promise<Session | undefined> {
  const id = Number(name.slice('session'.length));
  const connection = join(sys, 'class/iscsi_connection', `connection${id}:0`);
  const [target, ifaceName, state, host, port] = await Promise.all([
    text(join(folder, name, 'targetname')),
    text(join(folder, name, 'ifacename')),
    text(join(folder, name, 'state')),
    text(join(connection, 'persistent_address')),
    text(join(connection, 'persistent_port')),
  ]);
  if (!target) return undefined;
  const portal = `${host.includes(':') && !host.startsWith('[') ? `[${host}]` : host}:${port}`;
  const disks = await disksOf(join(folder, name, 'device'));
  return { id, target, portal, interface: ifaceName, isUp: state === 'LOGGED_IN', disks };
}

/** Returns a session's disks by LUN, from sysfs paths such as `device/targetH:C:T/H:C:T:LUN/block/sda`. */
async function disksOf(device: string): Promise<Map<number, string>> {
  const disks = new Map<number, string>();
  for (const target of (await list(device)).filter((name) => name.startsWith('target'))) {
    for (const unit of (await list(join(device, target))).filter((name) => /^\d+:\d+:\d+:\d+$/.test(name))) {
      const [disk] = await list(join(device, target, unit, 'block'));
      if (disk !== undefined) disks.set(Number(unit.split(':')[3]), disk);
    }
  }
  return disks;
}

/** Returns the multipath device that holds this disk, or undefined if there is none. */
export async function multipathOf(sys: string, disk: string): Promise<string | undefined> {
  for (const holder of await list(join(sys, 'class/block', disk, 'holders')))
    if ((await text(join(sys, 'class/block', holder, 'dm/uuid'))).startsWith('mpath-')) return holder;
  return undefined;
}

async function list(folder: string): Promise<string[]> {
  return readdir(folder).catch(() => []);
}

async function text(file: string): Promise<string> {
  return readFile(file, 'utf8').then(
    (content) => content.trim(),
    () => '',
  );
}
