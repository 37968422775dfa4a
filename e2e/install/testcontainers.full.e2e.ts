/** Tests the container image and `trimast/testcontainers` from a project outside this repository. */
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type DockerEngine, startEngine } from '../chaos/support/docker-engine.ts';
import { must } from '../support/machines/run.ts';

const repository = resolve(import.meta.dirname, '../..');
const work = mkdtempSync(join(tmpdir(), 'trimast-testcontainers-'));
const project = join(work, 'project');
const version = `0.0.${process.pid}`;
const image = `trimast:${version}`;
const network = `trimast-${process.pid}`;
let engine: DockerEngine;

const docker = (...args: string[]) => must('docker', args);
const inProject = (...command: string[]) =>
  must('env', ['-C', project, `PATH=${dirname(process.execPath)}:${process.env.PATH}`, ...command]);

/** Runs the script with the test's image and network, because the test's container engine has no default network. */
async function runScript(script: string): Promise<string> {
  const placed = script.replace(
    /new TrimastContainer\(.*?\)/,
    `new TrimastContainer('${image}').withNetworkMode('${network}')`,
  );
  writeFileSync(join(project, 'test.mjs'), placed);
  const output = await inProject('node', 'test.mjs');
  expect(await docker('ps', '--all', '--quiet', `--filter=ancestor=${image}`)).toBe('');
  return output;
}

beforeAll(async () => {
  await must(join(repository, 'trimast'), [
    'package',
    '--quick',
    '--format=image',
    '--version',
    version,
    '--out',
    work,
  ]);
  engine = await startEngine();
  await docker('load', '--input', join(work, `trimast-${version}-linux-${process.arch}.image.tar`));
  await docker('network', 'create', network);
  mkdirSync(project);
  writeFileSync(join(project, 'package.json'), '{}');
  const packed = (await inProject('npm', 'pack', '--silent', repository)).trim();
  const { devDependencies } = JSON.parse(readFileSync(join(repository, 'package.json'), 'utf8'));
  const packages = [`./${packed}`, `testcontainers@${devDependencies.testcontainers}`];
  await inProject(
    'npm',
    'install',
    '--ignore-scripts',
    '--no-audit',
    '--prefer-offline',
    '--omit=optional',
    ...packages,
  );
}, 1_200_000);
afterAll(async () => {
  if (engine)
    await docker('network', 'rm', network)
      .then(() => docker('rmi', image))
      .finally(() => engine.stop());
  rmSync(work, { recursive: true, force: true });
});

test("the manual's sample starts a cluster, reads after the leader is killed, and leaves no Docker volume behind", async () => {
  const page = readFileSync(join(repository, 'docs/integrate/testcontainers.md'), 'utf8');
  const volumes = await docker('volume', 'ls', '--quiet');
  expect(await runScript(/```js\n(.*?)```/s.exec(page)![1]!)).toMatch(/^before /m);
  expect(await docker('volume', 'ls', '--quiet')).toBe(volumes);
}, 600_000);

test('a worker in the container runs real pods', async () => {
  const output = await runScript(`
    import { execFileSync } from 'node:child_process';
    import { writeFileSync } from 'node:fs';
    import { TrimastContainer } from 'trimast/testcontainers';
    const cluster = await new TrimastContainer('').withMasters(1).withoutPrivilegedMode()
      .withAddedCapabilities('SYS_ADMIN', 'NET_ADMIN', 'SYS_PTRACE')
      .withSecurityOpt('seccomp=unconfined', 'apparmor=unconfined').start();
    try {
      writeFileSync('kubeconfig', cluster.getKubeConfig());
      const kubectl = (...args) => String(execFileSync('kubectl', ['--kubeconfig=kubeconfig', ...args]));
      kubectl('run', 'one', '--image=trimast.local/busybox', '--image-pull-policy=Never',
        '--overrides={"spec":{"containers":[{"name":"one","ports":[{"containerPort":80,"hostPort":8080}]}]}}', '--override-type=strategic',
        '--', 'sleep', '1000');
      kubectl('wait', 'pod/one', '--for=condition=Ready', '--timeout=120s');
      console.log(kubectl('exec', 'one', '--', 'hostname').trim(), cluster.getId());
    } finally {
      await cluster.stop();
    }`);
  const [hostname, id] = output.trim().split(' ');
  expect(hostname).toBe('one');
  expect(existsSync(`/sys/fs/cgroup/pids/docker/${id}`)).toBe(false);
}, 600_000);

test('an unprivileged container that runs as root fails and suggests --privileged', async () => {
  await expect(docker('run', '--rm', '--network=none', image)).rejects.toThrow('--privileged');
  expect(await docker('run', '--rm', '--network=none', image, 'version')).toContain(`trimast ${version}`);
}, 120_000);
