/**
 * Keeps the host-wide sysctls that kubelet and kube-proxy set, and enough inotify instances for a full node. A value is
 * only ever raised, and one that the host's own sysctl configuration or kernel command line names is left alone.
 */
import { existsSync, readlinkSync } from 'node:fs';
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Logger } from '../../lib/logger.ts';
import type { Requirement } from './requirement.ts';

const intervalMs = 30_000;
/** The kernel gives its initial PID namespace this fixed inode number. */
const initialPidNamespace = 'pid:[4026531836]';
const containerMarkers = ['.dockerenv', 'run/.containerenv', 'run/systemd/container'];
/** /usr/lib/sysctl.d is left out, because it holds the distribution's defaults, not the administrator's choices. */
const sysctlDirectories = ['etc/sysctl.d', 'run/sysctl.d', 'usr/local/lib/sysctl.d'];

interface Setting {
  readonly name: string;
  readonly value: number;
  /** A mode is changed only from its default, 0. Any other setting is a limit, for which `value` is the minimum. */
  readonly isMode?: boolean;
}

function wantedSettings(cpus: number): Setting[] {
  return [
    // After a panic or an oops, the host reboots instead of hanging.
    { name: 'kernel.panic', value: 10, isMode: true },
    { name: 'kernel.panic_on_oops', value: 1, isMode: true },
    // Large processes such as Redis can fork.
    { name: 'vm.overcommit_memory', value: 1, isMode: true },
    { name: 'net.netfilter.nf_conntrack_max', value: Math.max(131_072, 32_768 * cpus) },
    // On cgroup v2, each pod takes at least two of root's instances.
    { name: 'fs.inotify.max_user_instances', value: 8_192 },
    { name: 'fs.inotify.max_user_watches', value: 524_288 },
  ];
}

/**
 * Whether the kernel belongs to this node. It does not in a container, or in a local cluster, whose workers have their
 * own network namespaces. If that cannot be established, the result is false.
 */
export function isOwnKernel(root = '/'): boolean {
  const namespace = (path: string) => readlinkSync(join(root, 'proc', path));
  try {
    return (
      namespace('self/ns/pid') === initialPidNamespace &&
      namespace('self/ns/net') === namespace('1/ns/net') &&
      !containerMarkers.some((marker) => existsSync(join(root, marker)))
    );
  } catch {
    return false;
  }
}

export interface KernelSettingsOptions {
  /** `/`, except in tests. */
  readonly root: string;
  readonly cpus: number;
  readonly logger: Logger;
}

export function kernelSettings({ root, cpus, logger }: KernelSettingsOptions): Requirement {
  const fileOf = (name: string) => join(root, 'proc/sys', ...name.split('.'));

  async function isTooLow({ name, value, isMode }: Setting): Promise<boolean> {
    // The file is missing until its module is loaded, or in a kernel without the feature.
    const current = Number.parseInt(await readFile(fileOf(name), 'utf8').catch(() => ''), 10);
    // A conntrack limit of 0 means no limit.
    return isMode ? current === 0 : current > 0 && current < value;
  }

  return {
    name: 'kernel settings',
    intervalMs,
    async reconcile() {
      const errors: string[] = [];
      let configured: ReadonlySet<string> | undefined;
      for (const setting of wantedSettings(cpus)) {
        if (!(await isTooLow(setting))) continue;
        const { name, value } = setting;
        configured ??= await configuredSysctls(root);
        if (configured.has(name)) continue;
        try {
          await writeFile(fileOf(name), String(value));
          logger.info({ name, value }, 'kernel setting raised');
        } catch (error) {
          errors.push(`${name}=${value} (${(error as NodeJS.ErrnoException).code})`);
        }
      }
      if (errors.length === 0) return undefined;
      const message = `The agent cannot set ${errors.join(', ')}. Choose values in /etc/sysctl.d, or set "tuneKernel" to false in agent.json.`;
      return { reason: 'KernelSettingsNotApplied', message };
    },
  };
}

/** Returns the names of the sysctls that the administrator has configured. */
async function configuredSysctls(root: string): Promise<Set<string>> {
  const files = [join(root, 'etc/sysctl.conf')];
  for (const directory of sysctlDirectories)
    for (const file of await readdir(join(root, directory)).catch(() => []))
      if (file.endsWith('.conf')) files.push(join(root, directory, file));
  const names = new Set(commandLineSysctls(await readFile(join(root, 'proc/cmdline'), 'utf8').catch(() => '')));
  for (const file of files) {
    const text = await readFile(file, 'utf8').catch(() => '');
    for (const [, name] of text.matchAll(/^[ \t]*-?([\w./-]+)[ \t]*=/gm)) names.add(name!.replaceAll('/', '.'));
  }
  return names;
}

/** Returns the sysctls that a kernel command line sets. The words after `--` are for init. */
function commandLineSysctls(commandLine: string): string[] {
  const names: string[] = [];
  for (const [word] of commandLine.matchAll(/(?:"[^"]*"|\S)+/g)) {
    if (word === '--') break;
    // The kernel treats - as _ in a parameter's name.
    const name = /^"?([\w./-]+)=/.exec(word)?.[1]?.replaceAll('-', '_').replaceAll('/', '.');
    if (name === 'panic') names.push('kernel.panic');
    else if (name?.startsWith('sysctl.')) names.push(name.slice('sysctl.'.length));
  }
  return names;
}
