/**
 * Reads configuration files. Those of the agent and load balancer are validated field by field; `readConfigFile` checks
 * only the fields that its caller lists.
 */
import { dirname, resolve } from 'node:path';
import type { LoadBalancerConfig } from '../lb/config.ts';
import { loadBalancerFields } from '../lb/config-fields.ts';
import { ConfigError } from '../lib/config/config-error.ts';
import { readConfig, readConfigObject } from '../lib/config/read-config.ts';
import { createLogger } from '../lib/logger.ts';
import { externalAddressProblem } from '../network/external-address.ts';
import type { AgentConfig } from '../node-agent/config.ts';
import { agentFields } from '../node-agent/config-fields.ts';
import { settingsProblem } from '../node-agent/config-rules.ts';
import { CliError } from './cli-error.ts';

/** Fields are named by their path, such as `tls.caFile`. The values of `paths` are resolved relative to the file. */
export interface ConfigShape {
  readonly required: readonly string[];
  readonly paths: readonly string[];
}

type Json = Record<string, unknown>;

const defaultAgentPort = 10_250;

const told = new Set<string>();

/** Logs each warning once, because a file is read again whenever it changes. */
export function warnOfUnknownField(message: string): void {
  if (told.has(message)) return;
  told.add(message);
  createLogger('config').warn(message);
}

/** @throws ConfigError if the file is unreadable or invalid. The message names the file and any invalid field. */
export function readAgentConfig(file: string): AgentConfig {
  const config = readConfig<Omit<AgentConfig, 'port'> & { port?: number }>(file, agentFields, warnOfUnknownField);
  const wrongAddress =
    config.externalAddress === undefined ? undefined : externalAddressProblem(config.externalAddress);
  const problem = settingsProblem(config) ?? (wrongAddress && `externalAddress ${wrongAddress}`);
  if (problem) throw new ConfigError(`configuration ${file}: ${problem}`);
  return { ...config, port: config.port ?? defaultAgentPort };
}

/** @throws ConfigError if the file is unreadable or invalid. The message names the file and any invalid field. */
export function readLoadBalancerConfig(file: string): LoadBalancerConfig {
  const mastersFile = resolve(`${file.replace(/\.json$/, '')}.masters.json`);
  return { mastersFile, ...readConfig<LoadBalancerConfig>(file, loadBalancerFields, warnOfUnknownField) };
}

/** @throws CliError (exit code 2) if the file is unreadable, a required field is missing, or a path is not a string */
export function readConfigFile<T>(file: string, shape: ConfigShape): T {
  let config: Json;
  try {
    config = readConfigObject(file);
  } catch (cause) {
    throw new CliError((cause as Error).message, { cause, exitCode: 2 });
  }
  for (const path of shape.required) {
    const [parent, field] = locate(config, path);
    if (parent?.[field] === undefined) throw new CliError(`configuration ${file}: ${path} is missing`, { exitCode: 2 });
  }
  const folder = dirname(resolve(file));
  for (const path of shape.paths) {
    const [parent, field] = locate(config, path);
    const value = parent?.[field];
    if (parent === undefined || value === undefined) continue;
    if (typeof value !== 'string')
      throw new CliError(`configuration ${file}: ${path} must be a string`, { exitCode: 2 });
    parent[field] = resolve(folder, value);
  }
  return config as T;
}

function locate(config: Json, path: string): [parent: Json | undefined, field: string] {
  const parts = path.split('.');
  const field = parts.pop()!;
  let parent: unknown = config;
  for (const part of parts) parent = typeof parent === 'object' && parent !== null ? (parent as Json)[part] : undefined;
  return [typeof parent === 'object' && parent !== null ? (parent as Json) : undefined, field];
}
