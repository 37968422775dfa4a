/**
 * Records at setup whether `ip_nonlocal_bind` is off. The agent changes this host-wide kernel setting, and `reset`
 * restores it.
 */
import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { makeDirectorySync } from '../../lib/fs/durable-file.ts';
import { readKept, writeKept } from '../../lib/fs/state-file.ts';
import type { MachinePaths } from './machine-paths.ts';

/** IP forwarding is not restored, because other programs may have come to depend on it. */
const name = 'ip_nonlocal_bind';
const settings = ['ipv4', 'ipv6'].map((family) => `proc/sys/net/${family}/${name}`);

const noteFile = (paths: MachinePaths): string => join(paths.configDir, 'host-settings.json');

/** Records which of the settings are off. Call this before the agent's first start. */
export function noteHostSettings(paths: MachinePaths): void {
  if (existsSync(noteFile(paths))) return;
  const isOff = (file: string) => existsSync(file) && readFileSync(file, 'utf8').trim() === '0';
  makeDirectorySync(paths.configDir);
  writeKept(
    noteFile(paths),
    settings.filter((setting) => isOff(join(paths.root, setting))),
  );
}

/**
 * Turns off the settings that were off at setup, unless the sysctl configuration in /etc mentions `ip_nonlocal_bind`,
 * for example for keepalived. Call this after the agent has stopped.
 */
export function restoreHostSettings(paths: MachinePaths): void {
  const wereOff = readKept(noteFile(paths));
  if (!Array.isArray(wereOff) || isConfigured(paths)) return;
  for (const setting of settings.filter((one) => wereOff.includes(one))) {
    const file = join(paths.root, setting);
    if (existsSync(file) && readFileSync(file, 'utf8').trim() !== '0') writeFileSync(file, '0');
  }
}

function isConfigured({ root }: MachinePaths): boolean {
  const directory = join(root, 'etc/sysctl.d');
  const files = existsSync(directory) ? readdirSync(directory).map((file) => join(directory, file)) : [];
  return [join(root, 'etc/sysctl.conf'), ...files].some(
    (file) =>
      statSync(file, { throwIfNoEntry: false })?.isFile() &&
      new RegExp(`^[^#;\\n]*${name}`, 'm').test(readFileSync(file, 'utf8')),
  );
}
