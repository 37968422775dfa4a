/** Examines one volume through the helper pod that mounts it. Only a script that is passed to `run` can write to it. */
import { text } from 'node:stream/consumers';
import { MigrationError } from '../model.ts';
import { isSame, type Snapshot, unreadable } from './claim-mark.ts';
import type { Helper } from './helper-pods.ts';
import { findDirectory, scripts } from './scripts.ts';
import type { Usage } from './size.ts';

export class MountedVolume {
  readonly helper: Helper;
  readonly #claim: string;
  readonly #isLive: boolean;

  /** @param isLive whether pods may write to it, so that files can vanish while they are read */
  constructor(helper: Helper, claim: string, isLive: boolean) {
    this.helper = helper;
    this.#claim = claim;
    this.#isLive = isLive;
  }

  run(script: string, stdin?: AsyncIterable<Buffer>): Promise<string> {
    return this.helper.text(script, this.#claim, stdin);
  }

  async usage(): Promise<Usage> {
    const [bytes, files] = (await this.run(scripts.measure)).split('\n').map(Number);
    // A count of 0 means that the script failed, because the root directory itself counts as a file.
    if (!files || !Number.isInteger(bytes))
      throw new MigrationError(
        `cannot measure volume ${this.#claim}. Check that root can read it, and that the helper image has GNU findutils and coreutils (see --helper-image)`,
      );
    return { bytes: bytes!, files };
  }

  async isEmpty(): Promise<boolean> {
    return (await this.#read(scripts.emptiness, /^(empty|filled)$/)) === 'empty';
  }

  /**
   * Returns a digest of the volume's file names, sizes and change times, or an empty string if the volume is live and
   * could not be read.
   */
  stamp(): Promise<string> {
    return this.#unlessLive(this.#read(scripts.stamp, /^\w{32}$/), '');
  }

  /** @param earlier a snapshot of this run, whose checksums are reused if the stamp still matches */
  async snapshot(earlier?: Snapshot): Promise<Snapshot> {
    const stamp = await this.stamp();
    if (earlier && isSame(earlier, { ...earlier, stamp })) return earlier;
    const checksums = stamp && (await this.#unlessLive(this.#read(scripts.checksums, /^\w{32}\n\w{32}$/), ''));
    return checksums ? { stamp, checksums } : unreadable;
  }

  identity(): Promise<string> {
    return this.#read(scripts.identity, /^\d+:[\d.]+$/);
  }

  /**
   * Returns the ID of an ext2, ext3 or ext4 file system. Other types are ignored, because their IDs can differ between
   * two mounts of the same file system.
   */
  async extId(): Promise<string | undefined> {
    return /^ext\S+ (\w+)$/.exec(await this.run(scripts.fileSystem))?.[1];
  }

  /** Whether the directory with this identity is the volume's root or is below it. */
  async contains(identity: string): Promise<boolean> {
    const found = await this.run(findDirectory(BigInt(identity.split(':')[0]!)));
    return found.split('\n').includes(identity);
  }

  async hasJournal(): Promise<boolean> {
    return (await this.run(scripts.findJournal)) === 'found';
  }

  async emptyDirectories(): Promise<string[]> {
    const lines = await text(this.helper.stream(scripts.emptyDirectories, this.#claim));
    return lines.split('\n').filter(Boolean);
  }

  async #read(script: string, expected: RegExp): Promise<string> {
    const output = await this.run(script);
    if (!expected.test(output))
      throw new MigrationError(
        `cannot examine volume ${this.#claim}: the helper pod printed the unexpected output "${output}"`,
      );
    return output;
  }

  #unlessLive<T>(reading: Promise<T>, fallback: T): Promise<T> {
    return this.#isLive ? reading.catch(() => fallback) : reading;
  }
}
