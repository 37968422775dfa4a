import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { describeError } from './cli-error.ts';
import { renderStatus } from './commands/status.ts';
import { readConfigFile } from './config-file.ts';
import { lastLines, readable } from './host/log-tail.ts';
import { mainScript } from './host/program-paths.ts';
import { ClusterPaths } from './local-cluster/paths.ts';
import { planCluster } from './local-cluster/topology.ts';

let folder: string;
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'trimast-cli-'));
});
afterAll(() => rmSync(folder, { recursive: true, force: true }));

function trimast(...args: string[]): Promise<{ code: number; stdout: string; stderr: string }> {
  return new Promise((resolve) => {
    execFile(process.execPath, [mainScript, ...args], { cwd: folder }, (error, stdout, stderr) => {
      resolve({ code: typeof error?.code === 'number' ? error.code : 0, stdout, stderr });
    });
  });
}

describe('trimast', () => {
  it('exits with 2 and a hint for an unknown command or an invalid option value', async () => {
    const [command, option] = await Promise.all([trimast('frobnicate'), trimast('up', '--masters', 'many')]);
    expect(command.code).toBe(2);
    expect(command.stderr).toContain('frobnicate');
    expect(option.code).toBe(2);
    expect(option.stderr).toContain('whole number');
  });

  it('prints its version', async () => {
    const { version } = JSON.parse(readFileSync(join(import.meta.dirname, '../../package.json'), 'utf8'));
    const [option, command] = await Promise.all([trimast('--version'), trimast('version')]);
    expect(option).toEqual({ code: 0, stdout: `trimast ${version}\n`, stderr: '' });
    expect(command.stdout).toContain(`trimast ${version}\nNode.js `);
    expect(command.stdout).toMatch(/^trimast .*\nNode\.js .*\n$/);
    expect((await trimast('version', '--commit')).stdout).toMatch(/^[0-9a-f]{40}\n$/);
  });

  it('without a cluster, status names the directory that it searched and down succeeds', async () => {
    const [status, down] = await Promise.all([trimast('status', '--dir', folder), trimast('down', '--dir', folder)]);
    expect(status.code).toBe(1);
    expect(status.stderr).toContain(new ClusterPaths(folder).dir);
    expect(status.stderr).toContain('trimast up');
    expect(down.code).toBe(0);
  });

  it('kill lists the members when the given name is unknown', async () => {
    const dir = mkdtempSync(join(folder, 'c-'));
    const paths = new ClusterPaths(dir);
    const shape = { masters: 1, workers: 1, hollow: 0, runtime: 'hollow', occupied: [] } as const;
    writeFileSync(paths.clusterFile, JSON.stringify(planCluster({ hash: paths.hash, ...shape })));
    const kill = await trimast('kill', 'master-9', '--dir', dir);
    expect(kill.code).toBe(2);
    expect(kill.stderr).toMatch(/master-9.*Members: lb, master-1, worker-1/);
  });

  it('up rejects an unknown field or an invalid value in --agent-config', async () => {
    const file = join(folder, 'agent-settings.json');
    for (const [settings, problem] of [
      [{ overlays: 'always' }, 'there is no field overlays in this version'],
      [{ overlay: 'sometimes' }, 'overlay is "sometimes", but must be "auto" or "always" or "never"'],
    ] as const) {
      writeFileSync(file, JSON.stringify(settings));
      const result = await trimast('up', '--dir', join(folder, 'refused'), '--hollow', '1', '--agent-config', file);
      expect(result).toMatchObject({ code: 2, stderr: expect.stringContaining(problem) });
    }
  });

  it('restart refuses a member that could not start again, and names the missing file', async () => {
    const dir = mkdtempSync(join(folder, 'c-'));
    const paths = new ClusterPaths(dir);
    const shape = { masters: 1, workers: 1, hollow: 0, runtime: 'hollow', occupied: [] } as const;
    writeFileSync(paths.clusterFile, JSON.stringify(planCluster({ hash: paths.hash, ...shape })));
    const { code, stderr } = await trimast('restart', 'master-1', '--dir', dir);
    expect(code).toBe(2);
    expect(stderr).toMatch(/master-1 would not start again, so nothing was stopped: .*ca\.crt, which does not exist/);
  });

  it('lb rejects a configuration that lacks a required field, and names the file and the field', async () => {
    const file = join(folder, 'lb.json');
    writeFileSync(file, '{"listen":"127.0.0.1:0","backends":[]}');
    const result = await trimast('lb', '--config', file);
    expect(result.code).toBe(2);
    expect(result.stderr).toContain(file);
    expect(result.stderr).toContain('tls.caFile');
  });
});

describe('readConfigFile', () => {
  it('makes paths absolute, relative to the file', () => {
    const file = join(folder, 'config.json');
    writeFileSync(file, '{"tls":{"caFile":"pki/ca.crt","keyFile":"/abs/key"},"name":"pki"}');
    const config = readConfigFile(file, { required: ['name'], paths: ['tls.caFile', 'tls.keyFile', 'no.such'] });
    expect(config).toEqual({ tls: { caFile: join(folder, 'pki/ca.crt'), keyFile: '/abs/key' }, name: 'pki' });
  });

  it('names the file in the error when its content is not a JSON object', () => {
    const file = join(folder, 'wrong.json');
    writeFileSync(file, '[]');
    expect(() => readConfigFile(file, { required: [], paths: [] })).toThrow(file);
  });
});

describe('lastLines', () => {
  it('returns the last lines of a large log, and nothing for a missing file', () => {
    const file = join(folder, 'big.log');
    const lines = Array.from({ length: 20_000 }, (_, index) => `line ${index}`);
    writeFileSync(file, `${lines.join('\n')}\n`);
    expect(lastLines(file, 2)).toEqual(['line 19998', 'line 19999']);
    expect(lastLines(join(folder, 'none.log'), 2)).toEqual([]);
  });
});

describe('readable', () => {
  it('formats a JSON log line as text, and leaves other lines unchanged', () => {
    const line = '{"level":50,"time":0,"component":"raft","term":3,"msg":"disk is full"}';
    expect(readable(line)).toBe('00:00:00.000 error raft: disk is full {"term":3}');
    expect(readable('Error: plain')).toBe('Error: plain');
    expect(readable('{broken')).toBe('{broken');
  });
});

describe('describeError', () => {
  it('joins the messages of an error and its causes', () => {
    const error = new Error('start x', { cause: new Error('listen', { cause: new Error('EADDRINUSE') }) });
    expect(describeError(error)).toBe('start x: listen: EADDRINUSE');
  });
});

describe('renderStatus', () => {
  it('shows the leader, and a dash for unknown values', () => {
    const text = renderStatus({
      id: 'abc123',
      dir: '/d',
      kubeconfig: '/d/kubeconfig',
      ui: 'https://10.0.0.1:6443/ui/',
      members: [
        {
          name: 'master-1',
          kind: 'master',
          state: 'running',
          pid: 7,
          address: '10.0.0.11',
          ports: { api: 6443 },
          leader: true,
          role: 'leader',
          term: 4,
          appliedRevision: 99,
        },
        { name: 'worker-1', kind: 'agent', state: 'down', address: '10.0.0.101', ports: {} },
      ],
    });
    expect(text).toMatch(/master-1 +master +running +7 +10\.0\.0\.11 +api:6443 +leader +4 +99\n/);
    expect(text).toMatch(/worker-1 +agent +down +- /);
    expect(text).toContain('/d/kubeconfig');
    expect(text).toContain('images: 10.0.0.1:6443/NAMESPACE/NAME');
  });
});
