/**
 * Builds a minimal Debian root directory from this machine's installed packages, within seconds and without a mirror.
 * Its dpkg database is valid, so packages can be installed with dependency checks. It has this machine's Debian
 * release; use `ensureRoot` for other releases.
 */
import { copyFileSync, existsSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { must } from './run.ts';

const dpkg = '/var/lib/dpkg';
/** These files are created when packages are configured, so no package lists them. */
const madeLater = [
  'etc/passwd',
  'etc/group',
  'etc/nsswitch.conf',
  'etc/ld.so.cache',
  'usr/bin/awk',
  'etc/alternatives/awk',
];

/** Documentation is not needed, and may be missing on this machine. */
const documentation = /^\/usr\/share\/(doc|doc-base|info|locale|man|zoneinfo)\//;

/**
 * Copies the essential packages, useradd, `packages`, and all their dependencies.
 * @throws Error if one of them is not installed on this machine
 */
export async function makeHostRoot(folder: string, packages: readonly string[]): Promise<void> {
  const installed = parseStatus(readFileSync(join(dpkg, 'status'), 'utf8'));
  const chosen = withDependencies(installed, ['passwd', ...packages]);
  for (const path of ['proc', 'sys', 'dev', 'run', 'tmp', 'root', 'usr/bin', 'usr/sbin', 'usr/lib', 'usr/lib64']) {
    mkdirSync(join(folder, path), { recursive: true });
  }
  for (const name of ['bin', 'sbin', 'lib', 'lib64']) symlinkSync(`usr/${name}`, join(folder, name));
  const info = join(folder, dpkg, 'info');
  mkdirSync(info, { recursive: true });
  const known = readdirSync(join(dpkg, 'info'));
  const files = new Set(madeLater);
  for (const { name, architecture } of chosen) {
    const prefixes = [`${name}.`, `${name}:${architecture}.`];
    for (const file of known.filter((one) => prefixes.some((prefix) => one.startsWith(prefix)))) {
      copyFileSync(join(dpkg, 'info', file), join(info, file));
    }
    const list = prefixes.map((prefix) => join(info, `${prefix}list`)).find(existsSync)!;
    for (const line of readFileSync(list, 'utf8').split('\n')) {
      if (line !== '/.' && !documentation.test(line) && existsSync(line)) files.add(line.slice(1));
    }
  }
  copyFileSync(join(dpkg, 'info/format'), join(info, 'format'));
  writeFileSync(join(folder, dpkg, 'status'), `${chosen.map(({ text }) => text).join('\n\n')}\n`);
  const copy = 'tar -C / --no-recursion -cf - -T - | tar -C "$1" --keep-directory-symlink -xpf -';
  await must('sh', ['-c', copy, 'sh', folder], [...files]);
}

interface Installed {
  readonly name: string;
  readonly architecture: string;
  readonly isEssential: boolean;
  /** The dependencies, each as a list of alternatives. */
  readonly needs: readonly (readonly string[])[];
  readonly provides: readonly string[];
  readonly text: string;
}

/** Parses /var/lib/dpkg/status, and returns the installed packages. */
function parseStatus(text: string): Installed[] {
  return text
    .split('\n\n')
    .map((stanza) => stanza.trim())
    .filter((stanza) => /^Status: install ok installed$/m.test(stanza))
    .map((stanza) => {
      const field = (name: string) => new RegExp(`^${name}: (.*)$`, 'm').exec(stanza)?.[1] ?? '';
      const names = (list: string) => list.split(',').filter((part) => part.trim() !== '');
      const bare = (name: string) => name.trim().replace(/[ :(].*$/, '');
      return {
        name: field('Package'),
        architecture: field('Architecture'),
        isEssential: field('Essential') === 'yes',
        needs: [...names(field('Depends')), ...names(field('Pre-Depends'))].map((one) => one.split('|').map(bare)),
        provides: names(field('Provides')).map(bare),
        text: stanza,
      };
    });
}

function withDependencies(installed: readonly Installed[], packages: readonly string[]): Installed[] {
  const find = (name: string) =>
    installed.find((one) => one.name === name) ?? installed.find((one) => one.provides.includes(name));
  const chosen = new Set<Installed>();
  const add = (alternatives: readonly string[]) => {
    const found = alternatives.map(find).find((one) => one !== undefined);
    if (!found) throw new Error(`this machine lacks the Debian package ${alternatives.join(' or ')}`);
    if (chosen.has(found)) return;
    chosen.add(found);
    found.needs.forEach(add);
  };
  for (const { name, isEssential } of installed) if (isEssential) add([name]);
  for (const name of packages) add([name]);
  return [...chosen];
}
