/**
 * The folder in which containerd looks up how registries are reached (`config_path`): what the operator has configured in another folder, with this
 * node's mirror before it. Files that stand beside a `hosts.toml` are linked, so that relative paths in it hold.
 */
import { mkdir, readdir, readFile, rm, symlink } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { replaceFile } from '../../lib/fs/durable-file.ts';
import { fromCertificates, hostsFile, type MirrorHost, withMirror } from './with-mirror.ts';

const fileName = 'hosts.toml';
/** Of all registries that have no folder of their own. */
const defaultHost = '_default';

export interface HostsFolderOptions {
  /** The operator's: `HOST/hosts.toml`. */
  readonly configured: string;
  /** containerd's. */
  readonly written: string;
  /** HOST:PORT of the cluster's own registry; the operator's files for them count more. */
  readonly own?: () => readonly string[];
  /** By which authority that is believed. */
  readonly caFile?: string;
}

/** Brings containerd's folder up to date; cheap when nothing has changed. @throws Error when it cannot be read or written */
export async function writeHosts(options: HostsFolderOptions, mirror: MirrorHost): Promise<void> {
  const { configured, written, own = () => [], caFile = '' } = options;
  const hosts = new Map([defaultHost, ...(await foldersIn(configured))].map((host) => [host, '']));
  for (const host of own()) if (!hosts.has(host)) hosts.set(host, hostsFile(`https://${host}`, caFile));
  await mkdir(written, { recursive: true, mode: 0o700 });
  for (const host of await foldersIn(written))
    if (!hosts.has(host)) await rm(join(written, host), { recursive: true, force: true });
  for (const [host, text] of hosts) await writeHost(resolve(configured, host), join(written, host), text, mirror);
}

/** `usual`: for a host of which nothing is configured. */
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

/** Replaced as a whole: containerd may be reading. Only root may read it, as it has the mirror's secret. */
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
