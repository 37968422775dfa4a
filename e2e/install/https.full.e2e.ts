/**
 * Sets up an HTTPS website on three fresh machines, as docs/use/https.md describes. Pebble is the ACME server, and
 * `image load` replaces the registries. The tests build on each other.
 */
import { X509Certificate } from 'node:crypto';
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { certManagerImages, traefikImage } from '../support/addon-images.ts';
import { pebbleProgram } from '../support/addon-programs.ts';
import { waitFor } from '../support/cluster.ts';
import { underHttpsLoad } from '../support/https-load.ts';
import { MachineSet } from '../support/machines/machine-set.ts';
import { joinLine, makeWorkerRoot } from '../support/machines/masters.ts';
import { succeeded } from '../support/machines/run.ts';
import { copyPackages } from '../support/packages.ts';
import { Pebble } from '../support/pebble.ts';

const repository = resolve(import.meta.dirname, '../..');
const work = mkdtempSync(join(tmpdir(), 'trimast-https-'));
const packages = join(work, 'packages');
const kubeconfig = join(work, 'kubeconfig');
const rootFile = join(work, 'root.crt');
const names = ['m1', 'm2', 'm3'];
const site = { address: '192.168.50.100', host: 'www.example.test' };
const page = 'Hello over HTTPS.\n';
/** cert-manager renews a certificate after two thirds of this time. */
const validitySeconds = 150;
const patienceMs = 300_000;
const slow = { timeout: 900_000 };
let machines: MachineSet;
let pebble: Pebble;
let images: string[];

beforeAll(async () => {
  images = [await traefikImage(), await certManagerImages()];
  for (const name of ['pebble', 'pebble-challtestsrv'] as const) await pebbleProgram(name);
  await copyPackages(packages);
  const root = join(work, 'root');
  await makeWorkerRoot(root, ['restic']);
  const options = { names: [...names, 'internet'], root, hostFolders: [packages, repository] };
  machines = await MachineSet.create(join(work, 'machines'), options);
  pebble = new Pebble(machines, 'internet');
  await pebble.startDns();
  await pebble.publish(site.host, site.address);
  writeFileSync(rootFile, await pebble.startAcme(validitySeconds));
  await install(readdirSync(packages).find((name) => /_1\.0_.*\.deb$/.test(name))!);
}, 1_800_000);

afterAll(async () => {
  await machines?.remove();
  rmSync(work, { recursive: true, force: true });
});

const install = (file: string) =>
  Promise.all(names.map((name) => machines.get(name).must('dpkg', '--force-unsafe-io', '-i', join(packages, file))));
const trimast = (...args: string[]) => machines.get('m1').must('trimast', ...args);
const client = async (...command: string[]) => succeeded(command, await machines.client(...command));
const kubectl = (args: string) => client('kubectl', '--kubeconfig', kubeconfig, ...args.split(' '));
const secretField = (secret: string, key: string) => kubectl(`get secret ${secret} -o jsonpath={.data.tls\\.${key}}`);
const accountKey = () => secretField('-n cert-manager acme-account', 'key');
const enable = (...more: string[]) => [
  ...['addon', 'enable', 'certificates', '--set', 'email=me@example.test'],
  ...['--set', `server=${pebble.directoryUrl}`, '--set-file', `ca=${pebble.serverCaFile}`, ...more],
];

/** Fetches the page with curl, which trusts only Pebble's root, and returns the server's certificate. */
async function visit(host = site.host, address = site.address): Promise<X509Certificate> {
  const trust = ['--cacert', rootFile, '--noproxy', '*', '--resolve', `${host}:443:${address}`];
  const output = await client('curl', '-sSf', '--max-time', '10', ...trust, '-w', '%{certs}', `https://${host}/`);
  expect(output.slice(0, page.length)).toBe(page);
  return new X509Certificate(output.slice(output.indexOf('-----BEGIN')));
}

/** Polls once a second, because each attempt starts a process. */
function eventually<T>(what: string, probe: () => Promise<T | false>): Promise<T> {
  return waitFor(what, () => delay(1_000).then(probe), patienceMs);
}

const renewalOf = (old: X509Certificate) =>
  eventually('a renewed certificate', async () => {
    const served = await visit();
    return served.serialNumber !== old.serialNumber && served;
  });

test('one command per machine, one for certificates and one kubectl apply publish a site', slow, async () => {
  const init = ['trimast', 'init', '--worker', '--virtual-address', site.address];
  const line = joinLine(await machines.get('m1').must('env', '-u', 'TRIMAST_ADDONS', ...init));
  const load = async (name: string) => {
    for (const image of images) await machines.get(name).must('trimast', 'image', 'load', image);
  };
  const joinAndLoad = (name: string) =>
    machines
      .get(name)
      .must('trimast', ...line, '--worker')
      .then(() => load(name));
  await Promise.all([load('m1'), joinAndLoad('m2'), joinAndLoad('m3')]);
  writeFileSync(kubeconfig, await machines.get('m1').readFile('/etc/trimast/kubeconfig'));

  expect(await trimast(...enable())).toContain('certificates is ready');
  await kubectl(`apply -f ${join(repository, 'examples/https.yaml')}`);

  const certificate = await eventually('the site', () => visit());
  expect(certificate.subjectAltName).toBe(`DNS:${site.host}`);
  expect(certificate.issuer).toContain('Pebble');
  for (const name of names) await eventually(`the site on ${name}`, () => visit(site.host, machines.get(name).address));
});

test('the certificate is renewed before it expires, without a failed request', slow, async () => {
  const old = await visit();
  const report = await underHttpsLoad(machines, { ...site, address: machines.get('m2').address }, async () => {
    expect((await renewalOf(old)).validFromDate.getTime()).toBeLessThan(old.validToDate.getTime());
  });
  expect(report.requests).toBeGreaterThan(0);
  expect(report.failures.slice(0, 10)).toEqual([]);
});

test(
  'an unreachable or untrusted ACME server is reported in one error message, and the site stays up',
  slow,
  async () => {
    const server = pebble.directoryUrl.replace('14000', '14001');
    const message = `cannot reach the ACME server ${server} (dial tcp`;
    const failed = await machines
      .get('m1')
      .run('trimast', 'addon', 'enable', 'certificates', '--set', `server=${server}`);
    expect(failed).toMatchObject({ code: 1, stderr: expect.stringContaining(message) });
    const rows = (await trimast('addon', 'list')).split('\n').filter((row) => row.includes(message));
    expect(rows).toEqual([expect.stringMatching(/^certificates +built-in +Failed /)]);
    await visit();
    const untrusted = await machines.get('m1').run('trimast', ...enable().slice(0, -2), '--set', 'ca=');
    expect(untrusted.stderr).toMatch(/is not trusted .*x509.*--set-file ca=FILE/);
    expect(await trimast(...enable())).toContain('certificates is ready');
  },
);

test('an annotated Gateway gets a certificate, although HTTP is redirected to HTTPS', slow, async () => {
  const redirect = '--entryPoints.web.http.redirections.entryPoint.to=websecure --entryPoints.web.allowACMEByPass=true';
  await trimast('addon', 'enable', 'ingress', '--set', `args=${redirect}`);
  const plain = ['--noproxy', '*', '--resolve', `${site.host}:80:${site.address}`, `http://${site.host}/`];
  expect(await client('curl', '-sS', '-o', '/dev/null', '-w', '%{redirect_url}', ...plain)).toBe(
    `https://${site.host}/`,
  );
  await trimast(...enable('--set', 'gateway-api=true'));
  await pebble.publish('shop.example.test', site.address);
  await kubectl(`apply -f ${join(repository, 'examples/https-gateway.yaml')}`);
  const certificate = await eventually('the site behind the Gateway', () => visit('shop.example.test'));
  expect(certificate.subjectAltName).toBe('DNS:shop.example.test');
  await kubectl(`delete -f ${join(repository, 'examples/https-gateway.yaml')}`);
});

test(
  'disabling the add-on keeps certificates and keys, and enabling it resumes renewal with the same ACME account',
  slow,
  async () => {
    const account = await accountKey();
    expect(account).not.toBe('');
    await trimast('addon', 'disable', 'certificates');
    await eventually('cert-manager to stop', async () => (await kubectl('get pods -n cert-manager -o name')) === '');
    expect(await kubectl('get certificate website-tls -o name')).toContain('website-tls');
    expect(await secretField('website-tls', 'key')).not.toBe('');
    const kept = new X509Certificate(Buffer.from(await secretField('website-tls', 'crt'), 'base64'));
    await trimast(...enable());
    await renewalOf(kept);
    expect(await accountKey()).toBe(account);
  },
);
