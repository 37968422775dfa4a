/**
 * On a node that an earlier version set up with `init` or `join`, containerd is not configured to get images from other
 * nodes. The agent updates that configuration at its first start with image sharing. Pods keep running while containerd
 * restarts.
 */
import { existsSync, readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { makeDirectorySync } from '../../lib/fs/durable-file.ts';
import type { Logger } from '../../lib/logger.ts';
import type { AgentConfig } from '../../node-agent/config.ts';
import { dataPaths } from '../../node-agent/data-paths.ts';
import { writeAtomically } from '../../pki/pki-directory.ts';
import { describeError } from '../cli-error.ts';
import { restartContainerd } from './end-program.ts';
import { MachinePaths } from './machine-paths.ts';

const section = '[plugins."io.containerd.grpc.v1.cri".registry]';

/** Returns whether the agent's own configuration file was updated. A failure is logged with the manual steps. */
export async function catchUp(
  configFile: string,
  { runtime, dataDir }: AgentConfig,
  logger: Pick<Logger, 'warn'>,
  paths = new MachinePaths(),
  restart = restartContainerd,
): Promise<boolean> {
  // Changes only configurations that `init` or `join` wrote.
  if (resolve(configFile) !== paths.agentConfig || runtime.kind !== 'containerd') return false;
  if (runtime.registriesDir !== undefined || runtime.socket !== paths.containerdSocket) return false;
  const folder = dataPaths(dataDir).registries;
  try {
    const before = readFileSync(paths.containerdConfig, 'utf8');
    const after = withRegistries(before, paths.registriesDir, folder);
    if (after === undefined) throw new Error(`${paths.containerdConfig} has custom registry settings`);
    makeDirectorySync(paths.registriesDir);
    if (after !== before) {
      writeAtomically(paths.containerdConfig, after, 0o600);
      // Creates the registry configuration directory. Until the agent fills it, containerd contacts registries
      // directly.
      if (!existsSync(folder)) makeDirectorySync(folder);
      await restart(paths);
    }
    const config = JSON.parse(readFileSync(configFile, 'utf8')) as AgentConfig;
    const more = { ...config, runtime: { ...config.runtime, registriesDir: paths.registriesDir } };
    writeAtomically(configFile, `${JSON.stringify(more, undefined, 2)}\n`, 0o600);
    return true;
  } catch (error) {
    logger.warn(
      { reason: describeError(error) },
      `this node cannot get images from other nodes. Set config_path = "${folder}" in ${section} of ${paths.containerdConfig}, and ` +
        `"registriesDir": "${paths.registriesDir}" in "runtime" of ${configFile}; then restart containerd and the agent (with systemd: trimast-containerd and trimast-agent)`,
    );
    return false;
  }
}

/**
 * Returns containerd's configuration with this `config_path`, or undefined if it has custom registry settings. Pure.
 */
export function withRegistries(text: string, oldFolder: string, folder: string): string | undefined {
  const line = (path: string) => `config_path = ${JSON.stringify(path)}`;
  if (text.includes(line(folder))) return text;
  if (text.includes(line(oldFolder))) return text.replace(line(oldFolder), line(folder));
  if (/^\s*config_path\s*=|cri"?\.registry/m.test(text)) return undefined;
  return `${text.trimEnd()}\n\n${section}\n${line(folder)}\n`;
}
