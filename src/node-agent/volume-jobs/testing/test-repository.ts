/** A directory repository and a directory of files, for running the jobs with real restic and without a cluster. */
import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { catalogOf, readSnapshots } from '../../../backup/volumes/catalog.ts';
import type { JobRequests } from '../../../backup/volumes/jobs.ts';
import type { MaintenanceOrder } from '../../../backup/volumes/maintenance-plan.ts';
import { backUpFrom, type WithSource } from '../backup-job.ts';
import type { BackupSource } from '../backup-source.ts';
import { maintain } from '../maintain-job.ts';

/**
 * A repository with two backups of the claim shop/a, written by a version without completion records. The key
 * derivation is cheap, to keep tests fast.
 */
const fixture = join(import.meta.dirname, '../../../backup/volumes/testdata/without-records');
export const production = 'production#1';
const volumeBytes = 2 ** 26;

export class TestRepository {
  readonly dir = mkdtempSync(join(tmpdir(), 'trimast-records-'));
  readonly place = join(this.dir, 'place');
  readonly repository = { url: join(this.place, 'volumes'), env: { RESTIC_PASSWORD: 'fixture' } };
  readonly context = { folder: join(this.dir, 'node'), signal: new AbortController().signal, report: () => undefined };
  readonly options = { repository: this.repository, folder: this.context.folder };
  readonly volume = join(this.context.folder, 'volume');
  /** How often a backup has opened the volume's data. */
  freezes = 0;

  constructor() {
    mkdirSync(this.volume, { recursive: true });
    mkdirSync(this.place);
  }

  /** Copies the fixture, with or without its backups. */
  create({ withBackups = false } = {}): this {
    for (const name of ['config', 'keys', ...(withBackups ? ['data', 'index', 'snapshots'] : [])])
      cpSync(join(fixture, name), this.path(name), { recursive: true });
    for (const name of ['data', 'index', 'snapshots', 'locks']) mkdirSync(this.path(name), { recursive: true });
    return this;
  }

  remove(): void {
    rmSync(this.dir, { recursive: true, force: true });
  }

  path(...names: string[]): string {
    return join(this.repository.url, ...names);
  }

  write(name: string, content: string | Buffer): void {
    writeFileSync(join(this.volume, name), content);
  }

  /**
   * Returns the paths of the repository's files. Except for `config` and the reserve, a file is named after the hash of
   * its content.
   */
  files(below = ''): string[] {
    return readdirSync(this.path(below), { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map(({ parentPath, name }) => join(parentPath, name))
      .sort();
  }

  /** `afterwards` runs once the data is read, like the final check of a real source. */
  backUp(job: Partial<JobRequests['backup']> = {}, source: Partial<BackupSource> = {}, afterwards?: () => unknown) {
    const record = {
      id: 'id',
      name: 'pv',
      capacityBytes: volumeBytes,
      isBlock: false,
      fileSystemBytes: 0,
      sharedBytes: 0,
    };
    // Drops the capabilities with which root could read a directory that has no permissions.
    const within = process.getuid?.() === 0 ? ['setpriv', '--bounding-set=-dac_override,-dac_read_search'] : [];
    const withSource: WithSource = async (read) => {
      this.freezes++;
      const { signal } = this.context;
      const result = await read({ record, consistency: 'snapshot', inodes: 100, signal, within, ...source });
      await afterwards?.();
      return result;
    };
    const claim = { namespace: 'shop', name: 'a', uid: 'uid-a', storageClass: 'local', accessMode: 'RWO', node: 'n1' };
    const { repository } = this;
    return backUpFrom(
      withSource,
      { repository, volumeId: 'id', claim, hooks: [], cluster: production, ...job },
      this.context,
    );
  }

  maintain(more: Partial<MaintenanceOrder> = {}) {
    const order = {
      cluster: production,
      takeOver: false,
      wasWriting: false,
      claims: [],
      spared: [],
      prune: false,
      ...more,
    };
    return maintain(
      { repository: this.repository, mayCreate: false, keep: undefined, prune: false, order },
      this.context,
    );
  }

  async catalog() {
    return catalogOf(await readSnapshots(this.options));
  }

  async backupIds(): Promise<string[]> {
    return (await this.catalog()).backups.map(({ id }) => id.slice(0, 8));
  }

  restic(...args: string[]): string {
    const env = { ...process.env, ...this.repository.env, RESTIC_REPOSITORY: this.repository.url };
    return execFileSync('restic', ['--no-cache', ...args], { env, encoding: 'utf8', stdio: 'pipe' });
  }

  /** Restores a file with restic alone, as the manual describes. */
  restoredFile(name: string, snapshot = 'latest'): Buffer {
    const target = mkdtempSync(join(this.dir, 'out-'));
    this.restic('restore', snapshot, '--host', 'shop/a', '--target', target);
    return readFileSync(join(target, 'volume', name));
  }
}
