import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { AgentConfig } from '../../node-agent/config.ts';
import { catchUp, withRegistries } from './catch-up.ts';
import { MachinePaths } from './machine-paths.ts';
import { renderMachineContainerd, renderWorker } from './render-machine.ts';

let paths: MachinePaths;
const calls: string[] = [];
const told: string[] = [];
const restart = async () => void calls.push('restart');
const logger = { warn: (_: unknown, text?: string) => void told.push(text ?? '') } as never;

beforeEach(() => {
  paths = new MachinePaths(mkdtempSync(join(tmpdir(), 'trimast-machine-')));
  mkdirSync(paths.configDir, { recursive: true });
  calls.length = 0;
  told.length = 0;
});
afterEach(() => rmSync(paths.root, { recursive: true }));

/** Writes a worker's configuration as versions without image sharing did. */
function oldWorker(containerd: (text: string) => string): AgentConfig {
  const worker = { name: 'w', address: '10.0.0.1', moreAddresses: [], masters: [], clusterDomain: 'x', clusterDns: [] };
  const config = renderWorker(paths, worker);
  const { registriesDir: _, ...runtime } = config.runtime as AgentConfig['runtime'] & { registriesDir?: string };
  const old = { ...config, runtime } as AgentConfig;
  writeFileSync(paths.agentConfig, JSON.stringify(old));
  writeFileSync(paths.containerdConfig, containerd(renderMachineContainerd(paths, '/usr/lib/cni')));
  return old;
}
const current = /config_path = .*/;

test('updates the configuration of a node from an earlier version, once', async () => {
  const config = oldWorker((text) => text.replace(current, `config_path = "${paths.registriesDir}"`));
  expect(await catchUp(paths.agentConfig, config, logger, paths, restart)).toBe(true);
  expect(calls).toEqual(['restart']);
  expect(readFileSync(paths.containerdConfig, 'utf8')).toBe(renderMachineContainerd(paths, '/usr/lib/cni'));
  const now = JSON.parse(readFileSync(paths.agentConfig, 'utf8')) as AgentConfig;
  expect(now.runtime).toMatchObject({ registriesDir: paths.registriesDir });
  expect(await catchUp(paths.agentConfig, now, logger, paths, restart)).toBe(false);
});

test('keeps custom registry settings, and logs what to do', async () => {
  const own = (text: string) => text.replace(current, 'config_path = "/srv/registries"');
  const config = oldWorker(own);
  expect(await catchUp(paths.agentConfig, config, logger, paths, restart)).toBe(false);
  expect(calls).toEqual([]);
  expect(told[0]).toContain('Set config_path = ');
  expect(readFileSync(paths.containerdConfig, 'utf8')).toContain('"/srv/registries"');
});

test('adds the registry section to a configuration without one', () => {
  expect(withRegistries('version = 2\n', '/old', '/new')).toMatch(/cri"\.registry\]\nconfig_path = "\/new"\n$/);
});
