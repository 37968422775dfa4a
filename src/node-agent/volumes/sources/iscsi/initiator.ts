/**
 * Logs in to and out of iSCSI targets with open-iscsi's `iscsiadm`. A volume names its target and portals, so no
 * discovery is needed. The record in open-iscsi's database, which may hold passwords, is deleted at logout and after a
 * failed login.
 */

import { runProgram } from '../../../../lib/process/run-program.ts';
import type { Texts } from '../../volume-secret.ts';
import type { Login } from './sessions.ts';
import { isOwnInterface, type Target } from './target.ts';

/**
 * Runs iscsiadm and returns its stdout.
 * @throws Error like that of `execFile`
 */
export type Command = (args: readonly string[]) => Promise<string>;

const COMMAND_TIMEOUT_MS = 60_000;

export async function iscsiadm(args: readonly string[]): Promise<string> {
  return runProgram('iscsiadm', args, { timeoutMs: COMMAND_TIMEOUT_MS });
}

const settings: Texts = {
  // No automatic login at boot: the agent logs in when a pod needs the volume.
  'node.startup': 'manual',
  // An unreachable portal fails within seconds. The pod's own retry loop tries it again.
  'node.session.initial_login_retry_max': '1',
};

/** Exit codes of iscsiadm (its manual, EXIT STATUS). */
const NO_SESSION = 2;
/** Also returned for an interface that does not exist. */
const INVALID = 7;
const ALREADY_THERE = 15;
const NO_RECORD = 21;
/** Returned for a session that has just ended. */
const NOT_IN_SYSFS = 22;

export class Initiator {
  readonly #command: Command;

  constructor(command: Command = iscsiadm) {
    this.#command = command;
  }

  /** @throws Error that names the cause and the remedy */
  async logIn(login: Login, { initiator, credentials }: Target): Promise<void> {
    try {
      if (initiator) await this.#makeInterface(login.interface, initiator);
      await this.#command([...recordOf(login), '-o', 'new']);
      await this.#command([...recordOf(login), '-o', 'update', ...pairs({ ...settings, ...credentials })]);
      await this.#command([...recordOf(login), '--login']).catch(unless(ALREADY_THERE));
    } catch (error) {
      await this.#command([...recordOf(login), '-o', 'delete']).catch(() => undefined);
      throw explain(error, login);
    }
  }

  /**
   * `session` is the session ID, or undefined if the session has already ended. Logout is by ID, because open-iscsi
   * keeps one record per portal for all interfaces.
   * @throws Error that names the cause and the remedy
   */
  async logOut(login: Login, session: number | undefined, isLastOfInterface: boolean): Promise<void> {
    try {
      if (session !== undefined)
        await this.#command(['-m', 'session', '-r', String(session), '--logout']).catch(
          unless(NO_SESSION, NO_RECORD, NOT_IN_SYSFS),
        );
      await this.#command([...recordOf(login), '-o', 'delete']).catch(unless(NO_RECORD));
      if (isLastOfInterface && isOwnInterface(login.interface))
        await this.#command(['-m', 'iface', '-I', login.interface, '-o', 'delete']).catch(unless(INVALID, NO_RECORD));
    } catch (error) {
      throw explain(error, login);
    }
  }

  /** Makes the kernel detect new and resized disks. @throws Error that names the cause and the remedy */
  async rescan(session: number, login: Login): Promise<void> {
    try {
      await this.#command(['-m', 'session', '-r', String(session), '--rescan']);
    } catch (error) {
      throw explain(error, login);
    }
  }

  /** Creates an interface as a copy of `like`, with another initiator name. */
  async #makeInterface(name: string, { name: initiatorName, like }: NonNullable<Target['initiator']>): Promise<void> {
    const shown = await this.#command(['-m', 'iface', '-I', like, '-o', 'show']);
    const wanted: Record<string, string> = {};
    for (const line of shown.split('\n')) {
      const [, key, value] = /^(iface\.\S+) = (.+)$/.exec(line) ?? [];
      if (key && value && value !== '<empty>' && value !== '0' && key !== 'iface.iscsi_ifacename') wanted[key] = value;
    }
    wanted['iface.initiatorname'] = initiatorName;
    await this.#command(['-m', 'iface', '-I', name, '-o', 'new']);
    for (const [key, value] of Object.entries(wanted))
      await this.#command(['-m', 'iface', '-I', name, '-o', 'update', '-n', key, '-v', value]);
  }
}

function recordOf({ target, portal, interface: name }: Login): string[] {
  return ['-m', 'node', '-T', target, '-p', portal, '-I', name];
}

function pairs(values: Texts): string[] {
  return Object.entries(values).flatMap(([name, value]) => ['-n', name, '-v', value]);
}

function unless(...codes: readonly number[]): (error: unknown) => string {
  return (error) => {
    if (codes.includes((error as { code: number }).code)) return '';
    throw error;
  };
}

/**
 * Converts an iscsiadm failure to a readable error. The error never includes the command line, which may contain a
 * password.
 */
function explain(error: unknown, { target, portal }: Login): Error {
  const { code, killed, stderr = '' } = error as { code?: unknown; killed?: boolean; stderr?: string };
  const what = `iSCSI target "${target}" at ${portal}`;
  if (code === 'ENOENT')
    return new Error('this node has no iscsiadm: install open-iscsi (on Fedora and RHEL, iscsi-initiator-utils)');
  if (killed) return new Error(`${what} has not responded within ${COMMAND_TIMEOUT_MS / 1000} s`);
  const reason = reasons.get(code as number);
  if (reason) return new Error(`${what}: ${reason}`);
  const words = stderr.trim().replace(/\s*\n\s*/g, ' ');
  return new Error(`${what}: ${words || `iscsiadm exited with ${code}`}`);
}

const noAnswer = 'the target does not respond. Check that it is running, and that no firewall blocks this node';
const noDaemon = 'iscsid is not running on this node. Start it (with systemd: "systemctl enable --now iscsid")';
const reasons: ReadonlyMap<number, string> = new Map([
  [4, noAnswer],
  [5, noAnswer],
  [8, noAnswer],
  [11, noAnswer],
  [12, 'the kernel of this node has no iSCSI support: load the module iscsi_tcp'],
  [18, noDaemon],
  [19, "the target refuses the login. Compare the volume's iqn with the target names that the portal serves"],
  [20, noDaemon],
  [23, "this node cannot resolve the portal's host name"],
  [
    24,
    "the target refuses this node's name or password: compare the volume's secretRef and initiatorName with the target's settings",
  ],
]);
