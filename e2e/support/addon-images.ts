/**
 * Builds images for the add-on and Gateway API tests, which cannot reach a registry. Each exported function packages
 * programs under the given or upstream image name, and returns the path of a cached archive for `trimast image load`.
 */
import { join, resolve } from 'node:path';
import { buildCertManager, cached, certManagerSourceHash, gatewayApiProgram, installConda } from './addon-programs.ts';
import { type Layer, writeImageArchive } from './image-archive.ts';
import { must } from './machines/run.ts';

const launcher = resolve(import.meta.dirname, '../../trimast');
const busybox = '/bin/busybox';
/** The dynamic loader. conda-forge's Traefik is position independent, so it needs the loader, but no library. */
const loader = process.arch === 'arm64' ? '/lib/ld-linux-aarch64.so.1' : '/lib64/ld-linux-x86-64.so.2';
/** The image name that the manifests of the Gateway API conformance suite use. */
const echoBasic = 'gcr.io/k8s-staging-gateway-api/echo-basic:v20260204-monthly-2026.01-60-g28382302';

/** Builds the Traefik image. Without `reference`, it gets the name that the add-on pins. */
export async function traefikImage(reference?: string): Promise<string> {
  const name = reference ?? (await must(launcher, ['addon', 'images', 'ingress'])).trim();
  return condaImage(name, 'traefik', '/usr/local/bin/traefik');
}

export function helmImage(reference: string): Promise<string> {
  return condaImage(reference, 'kubernetes-helm', '/usr/bin/helm');
}

/** Builds one archive with the controller, the webhook, the CA injector and the ACME solver. */
export function certManagerImages(version = 'v1.21.3'): Promise<string> {
  return cached(`cert-manager-${version}-${certManagerSourceHash()}.tar`, async (archive, scratch) => {
    const bin = await buildCertManager(join(scratch, 'go'), version);
    const servers = ['controller', 'webhook', 'cainjector'];
    const layer = {
      programs: { '/app/programs': join(bin, 'programs'), '/app/acmesolver': join(bin, 'acmesolver') },
      links: Object.fromEntries(servers.map((name) => [`/app/${name}`, 'programs'])),
    };
    const images = [...servers, 'acmesolver'].map((name) => ({
      reference: `quay.io/jetstack/cert-manager-${name}:${version}`,
      entrypoint: `/app/${name}`,
      user: '1000',
    }));
    await writeImageArchive(archive, scratch, layer, images);
  });
}

export function echoBasicImage(): Promise<string> {
  return cached(archiveName(echoBasic), async (archive, scratch) => {
    const programs = { '/echo-basic': await gatewayApiProgram('echo-basic') };
    await writeImageArchive(archive, scratch, { programs }, [{ reference: echoBasic, entrypoint: '/echo-basic' }]);
  });
}

/**
 * Uses conda-forge's newest build of the tag's minor version, so that updating a pin need not wait for conda-forge. The
 * upstream images are based on Alpine, so these images include BusyBox too.
 */
function condaImage(reference: string, condaPackage: string, entrypoint: string): Promise<string> {
  return cached(archiveName(reference), async (archive, scratch) => {
    const version = reference.replace(/^.*:v?(\d+\.\d+).*$/, '$1');
    const bin = await installConda(join(scratch, 'conda'), condaPackage, version);
    const applets = (await must(busybox, ['--list'])).split('\n').filter((name) => !['', 'busybox'].includes(name));
    const layer: Layer = {
      programs: { [entrypoint]: join(bin, entrypoint.replace(/^.*\//, '')), [busybox]: busybox, [loader]: loader },
      links: Object.fromEntries(applets.map((name) => [`/bin/${name}`, 'busybox'])),
    };
    await writeImageArchive(archive, scratch, layer, [{ reference, entrypoint }]);
  });
}

function archiveName(reference: string): string {
  return `${reference.replace(/[/:]/g, '_')}.tar`;
}
