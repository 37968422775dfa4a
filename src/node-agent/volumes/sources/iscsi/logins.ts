/**
 * Which pod uses which session. `PODS/UID/iscsi/VOLUME.json` is written before the node logs in and removed after it has logged out, so an agent that begins
 * anew knows what there may be. A session that was there before, such as that of the machine's own disk, is used and left alone.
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
  /** The agent has logged in, and logs out. */
  readonly isOurs: boolean;
}

export interface Used {
  readonly logins: readonly Login[];
  /** Other pods of this node have the disk, too. */
  readonly isShared: boolean;
}

const FOLDER = 'iscsi';

export class Logins {
  readonly #podsRoot: string;
  readonly #initiator: Initiator;
  readonly #sys: string;
  readonly #hasMultipath: () => Promise<boolean>;
  /** By target. */
  readonly #turns = new KeyedSemaphore();

  /** `sys`: /sys, or what stands for it. `hasMultipath`: somebody makes one disk of several ways to it. */
  constructor(podsRoot: string, initiator: Initiator, sys: string, hasMultipath: () => Promise<boolean>) {
    this.#podsRoot = podsRoot;
    this.#initiator = initiator;
    this.#sys = sys;
    this.#hasMultipath = hasMultipath;
  }

  /** Logs in where that is needed. @throws Error that names cause and cure */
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
          // One way is enough: the same disk under two names would be two disks to file systems.
          if (!isMultipath) break;
        } catch (error) {
          problems.push(error);
        }
      }
      if (logins.length === 0) throw problems[0];
      return { logins, isShared: others.length > 0 };
    });
  }

  /** What the pod had mounted is unmounted. @throws Error when a target does not let go; then it is tried again */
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
      throw new Error(`iSCSI target "${login.target}" at ${login.portal} has lost its connection to this node`);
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

  /** Of all pods, by file. */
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

/** First the ways by which other pods have the disk. */
function inOrder(portals: readonly string[], others: readonly Use[]): string[] {
  const used = new Set(others.flatMap(({ logins }) => logins.map(({ portal }) => portal)));
  return portals.toSorted((a, b) => Number(used.has(b)) - Number(used.has(a)));
}

/** Undefined: it was cut off before anything was done. */
function readUse(file: string): Use | undefined {
  const use = readKept(file) as Use | undefined;
  return use?.version === 1 ? use : undefined;
}
