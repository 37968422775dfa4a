/**
 * Writes containerd's registry configuration directory (`config_path`): the operator's configuration from another
 * directory, with this node's mirror listed first. Files next to a `hosts.toml` are symlinked, so that its relative
 * paths keep working.
 */
import { mkdir, readdir, readFile, rm, symlink } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { replaceFile } from '../../lib/fs/durable-file.ts';
import { fromCertificates, hostsFile, type MirrorHost, withMirror } from './with-mirror.ts';

const fileName = 'hosts.toml';
/** The entry for all registries that have no directory of their own. */
const defaultHost = '_default';

export interface HostsFolderOptions {
  /** The operator's directory, with files `HOST/hosts.toml`. */
  readonly configured: string;
  /** The generated directory that containerd reads. */
  readonly written: string;
  /** The HOST:PORT addresses of the cluster's own registry. The operator's files for them take precedence. */
  readonly own?: () => readonly string[];
  /** The CA file with which the cluster's own registry is verified. */
  readonly caFile?: string;
}

/**
 * Updates containerd's directory. It is cheap if nothing has changed.
 *
 * @throws Error if a directory cannot be read or written
 */
export async function writeHosts(options: HostsFolderOptions, mirror: MirrorHost): Promise<void> {
  const { configured, written, own = () => [], caFile = '' } = options;
  const hosts = new Map([defaultHost, ...(await foldersIn(configured))].map((host) => [host, '']));
  for (const host of own()) if (!hosts.has(host)) hosts.set(host, hostsFile(`https://${host}`, caFile));
  await mkdir(written, { recursive: true, mode: 0o700 });
  for (const host of await foldersIn(written))
    if (!hosts.has(host)) await rm(join(written, host), { recursive: true, force: true });
  for (const [host, text] of hosts) await writeHost(resolve(configured, host), join(written, host), text, mirror);
}

/** `usual` is the default `hosts.toml` for a host that the operator has not configured. */
async function writeHost(from: string, to: string, usual: string, mirror: MirrorHost): Promise<void> {
  const files = await readdir(from).catch(ifMissing([]));
  const text = await readFile(join(from, fileName), 'utf8').catch(ifMissing(usual || fromCertificates(files)));
  await mkdir(to, { recursive: true });
  const links = files.filter((name) => name !== fileName);
  const present = new Set(await readdir(to));
  for (const name of links) if (!present.has(name)) await symlink(join(from, name), join(to, name));
  for (const name of present)
    if (name !== fileName && !links.includes(name)) await rm(join(to, name), { recursive: true, force: true });
  await writeIfOther(join(to, fileName), withMirror(text, mirror));
}

/**
 * Replaces the file atomically, because containerd may be reading it. Only root may read it, as it has the mirror's
 * secret.
 */
async function writeIfOther(file: string, text: string): Promise<void> {
  if ((await readFile(file, 'utf8').catch(ifMissing(undefined))) === text) return;
  await replaceFile(file, text);
}

async function foldersIn(folder: string): Promise<string[]> {
  const entries = await readdir(folder, { withFileTypes: true }).catch(ifMissing([]));
  return entries.filter((entry) => entry.isDirectory() || entry.isSymbolicLink()).map(({ name }) => name);
}

function ifMissing<T>(value: T): (error: NodeJS.ErrnoException) => T {
  return (error) => {
    if (error.code === 'ENOENT') return value;
    throw error;
  };
}
