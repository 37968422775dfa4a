/**
 * Tracks which pod uses which iSCSI session. `PODS/UID/iscsi/VOLUME.json` is written before the login and removed after
 * the logout, so a restarted agent knows every session that may exist. A session that already existed, such as that of
 * the host's own disk, is used but never logged out.
 */
import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { KeyedSemaphore } from '../../../../lib/async/keyed-semaphore.ts';
import { readKept, writeKept } from '../../../../lib/fs/state-file.ts';
import type { Initiator } from './initiator.ts';
import { isSame, type Login, readSessions, type Session, sessionOf } from './sessions.ts';
import type { Target } from './target.ts';

interface Use {
  readonly version: 1;
  readonly target: string;
  readonly lun: number;
  readonly logins: readonly UsedLogin[];
}

interface UsedLogin extends Login {
  /** Whether the agent created the session, and so must log out of it. */
  readonly isOurs: boolean;
}

export interface Used {
  readonly logins: readonly Login[];
  /** Whether other pods on this node use the disk too. */
  readonly isShared: boolean;
}

const FOLDER = 'iscsi';

export class Logins {
  readonly #podsRoot: string;
  readonly #initiator: Initiator;
  readonly #sys: string;
  readonly #hasMultipath: () => Promise<boolean>;
  /** Serializes logins and logouts per target. */
  readonly #turns = new KeyedSemaphore();

  /** `sys` is /sys, or a test's substitute. `hasMultipath` returns whether multipathd is running. */
  constructor(podsRoot: string, initiator: Initiator, sys: string, hasMultipath: () => Promise<boolean>) {
    this.#podsRoot = podsRoot;
    this.#initiator = initiator;
    this.#sys = sys;
    this.#hasMultipath = hasMultipath;
  }

  /**
   * Records that the pod uses the target, logs in where no session exists, and rescans for disks. @throws Error when no
   * portal can be used
   */
  use(podUid: string, volume: string, target: Target): Promise<Used> {
    return this.#turns.run(target.name, async () => {
      const file = join(this.#podsRoot, podUid, FOLDER, `${volume}.json`);
      const uses = await this.#uses();
      const others = [...uses].flatMap(([path, use]) => (path !== file && isOf(use, target) ? [use] : []));
      const logins: UsedLogin[] = [];
      const problems: unknown[] = [];
      const isMultipath = await this.#hasMultipath();
      for (const portal of inOrder(target.portals, others)) {
        const login = { target: target.name, portal, interface: target.interface };
        const session = sessionOf(await readSessions(this.#sys), login);
        const isOurs =
          !session || [...uses.values()].some((use) => use.logins.some((one) => one.isOurs && isSame(one, login)));
        const used = [...logins, { ...login, isOurs }];
        writeKept(file, { version: 1, target: target.name, lun: target.lun, logins: used } satisfies Use);
        try {
          await this.#logIn(login, session, target);
          logins.push({ ...login, isOurs });
          // Without multipath, only one path is used: file systems would treat two paths to the same disk as two disks.
          if (!isMultipath) break;
        } catch (error) {
          problems.push(error);
        }
      }
      if (logins.length === 0) throw problems[0];
      return { logins, isShared: others.length > 0 };
    });
  }

  /**
   * Logs out of the sessions that only this pod used. Call it after the pod's volumes are unmounted. @throws Error when
   * a logout fails; the caller then retries
   */
  async release(podUid: string): Promise<void> {
    const folder = join(this.#podsRoot, podUid, FOLDER);
    for (const name of await readdir(folder).catch(() => [])) {
      const file = join(folder, name);
      const use = readUse(file);
      if (use) await this.#turns.run(use.target, () => this.#logOut(file, use));
      else await rm(file, { force: true });
    }
  }

  async #logIn(login: Login, session: Session | undefined, target: Target): Promise<void> {
    if (session && !session.isUp)
      throw new Error(`this node has lost its connection to iSCSI target "${login.target}" at ${login.portal}`);
    if (!session) await this.#initiator.logIn(login, target);
    const { id } = session ?? sessionOf(await readSessions(this.#sys), login) ?? {};
    if (id !== undefined) await this.#initiator.rescan(id, login);
  }

  async #logOut(file: string, use: Use): Promise<void> {
    const others = [...(await this.#uses())].flatMap(([path, { logins }]) => (path === file ? [] : logins));
    for (const login of use.logins) {
      if (!login.isOurs || others.some((other) => isSame(other, login))) continue;
      const isLastOfInterface = !others.some((other) => other.interface === login.interface);
      const session = sessionOf(await readSessions(this.#sys), login);
      await this.#initiator.logOut(login, session?.id, isLastOfInterface);
    }
    await rm(file, { force: true });
  }

  /** Returns the records of all pods, by file path. */
  async #uses(): Promise<Map<string, Use>> {
    const uses = new Map<string, Use>();
    for (const podUid of await readdir(this.#podsRoot).catch(() => [])) {
      const folder = join(this.#podsRoot, podUid, FOLDER);
      for (const name of await readdir(folder).catch(() => [])) {
        const use = readUse(join(folder, name));
        if (use) uses.set(join(folder, name), use);
      }
    }
    return uses;
  }
}

function isOf({ target, lun }: Use, wanted: Target): boolean {
  return target === wanted.name && lun === wanted.lun;
}

/** Orders the portals so that those that other pods use for this disk come first. */
function inOrder(portals: readonly string[], others: readonly Use[]): string[] {
  const used = new Set(others.flatMap(({ logins }) => logins.map(({ portal }) => portal)));
  return portals.toSorted((a, b) => Number(used.has(b)) - Number(used.has(a)));
}

/**
 * Returns undefined for a record of an unknown version or an unreadable one, such as a record whose write was
 * interrupted before the login.
 */
function readUse(file: string): Use | undefined {
  const use = readKept(file) as Use | undefined;
  return use?.version === 1 ? use : undefined;
}
