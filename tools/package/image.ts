/**
 * The container image: Debian's packages for a worker, and the program. The archive is an OCI layout that `docker load`
 * reads too. Packages are only unpacked, so any host can build it for both architectures.
 */
import { createHash } from 'node:crypto';
import {
  chmodSync,
  cpSync,
  createReadStream,
  globSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { debianArchitectures, depends, recommends } from './debian.ts';
import { installProgram, type PackageOptions } from './program-folder.ts';
import { must } from './run.ts';

const suite = 'bookworm';
const basics =
  'base-files bash ca-certificates catatonit coreutils dash findutils grep gzip libc-bin mawk sed socat tar'.split(' ');
/** The paths to omit: files that mmdebstrap copies from the build host, and documentation. Copyright files are kept. */
const dropped = 'dev etc/apt etc/fstab etc/hostname etc/resolv.conf usr/share/info usr/share/locale usr/share/man';
const stateDirectory = '/var/lib/trimast';

const runConfig = {
  Entrypoint: ['catatonit', '--', '/usr/local/bin/trimast-container'],
  Cmd: ['cluster'],
  Env: [
    'PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin',
    `HOME=${stateDirectory}`,
    `TRIMAST_DIR=${stateDirectory}/cluster`,
  ],
  ExposedPorts: { '8443/tcp': {} },
  // A volume, because containerd's overlay mounts cannot be stacked on the container's own overlay.
  Volumes: { [stateDirectory]: {} },
};

/**
 * Builds the image archive as `file`. `program` is the output of `makeProgramFolder`.
 *
 * @throws Error without mmdebstrap or a Debian mirror
 */
export async function makeImage(program: string, file: string, options: PackageOptions): Promise<void> {
  const work = mkdtempSync(join(tmpdir(), 'trimast-image-'));
  try {
    const [root, layout] = [join(work, 'root'), join(work, 'layout')];
    await unpackDebian(root, options);
    installProgram(program, root);
    cpSync(join(import.meta.dirname, 'image/trimast-container'), join(root, 'usr/local/bin/trimast-container'));
    mkdirSync(join(root, stateDirectory));
    // Makes the state directory world-writable, because the container may run as any user.
    chmodSync(join(root, stateDirectory), 0o1777);
    await writeLayout(root, layout, options);
    await must('tar', ['-C', layout, '--owner=0', '--group=0', '--sort=name', '-cf', `${file}.new`, '.']);
    renameSync(`${file}.new`, file);
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
}

async function unpackDebian(root: string, { architecture }: PackageOptions): Promise<void> {
  const packages = [...basics, ...depends, ...recommends].map((one) => one.split(' ')[0]);
  const selection = [`--architectures=${debianArchitectures[architecture]}`, `--include=${packages.join(',')}`];
  await must('mmdebstrap', ['--quiet', '--variant=extract', ...selection, suite, `${root}.tar`]);
  mkdirSync(root);
  await must('tar', ['-C', root, ...dropped.split(' ').map((path) => `--exclude=./${path}`), '-xpf', `${root}.tar`]);
  // The rest of this function replaces the parts of the packages' maintainer scripts that the image needs, because
  // those scripts are not run.
  writeFileSync(join(root, 'etc/passwd'), 'root:x:0:0::/root:/bin/bash\nnobody:x:65534:65534::/:/bin/sh\n');
  writeFileSync(join(root, 'etc/group'), 'root:x:0:\nnogroup:x:65534:\n');
  symlinkSync('mawk', join(root, 'usr/bin/awk'));
  // Links `iptables` and `ip6tables`, which the CNI plugin for host ports runs.
  for (const name of ['iptables', 'ip6tables']) symlinkSync('xtables-nft-multi', join(root, 'usr/sbin', name));
  const certificates = globSync(join(root, 'usr/share/ca-certificates/mozilla/*.crt')).sort();
  const bundle = certificates.map((path) => `${readFileSync(path, 'utf8').trim()}\n`).join('');
  writeFileSync(join(root, 'etc/ssl/certs/ca-certificates.crt'), bundle);
}

async function writeLayout(root: string, layout: string, options: PackageOptions): Promise<void> {
  mkdirSync(join(layout, 'blobs/sha256'), { recursive: true });
  const pathOf = ({ digest }: { readonly digest: string }) => `blobs/${digest.replace(':', '/')}`;
  const addFile = async (type: string, path: string) => {
    const descriptor = { mediaType: `application/vnd.oci.image.${type}`, digest: await digestOf(path) };
    const { size } = statSync(path);
    renameSync(path, join(layout, pathOf(descriptor)));
    return { ...descriptor, size };
  };
  const addJson = (type: string, value: object) => {
    writeFileSync(join(layout, 'new'), JSON.stringify(value));
    return addFile(type, join(layout, 'new'));
  };

  const files = join(layout, 'layer.tar');
  await must('tar', ['-C', root, '--owner=0', '--group=0', '--numeric-owner', '--sort=name', '-cf', files, '.']);
  const rootfs = { type: 'layers', diff_ids: [await digestOf(files)] };
  await must('gzip', [options.isQuick ? '-1' : '-9', '--no-name', files]);
  const layer = await addFile('layer.v1.tar+gzip', `${files}.gz`);
  const platform = { architecture: debianArchitectures[options.architecture], os: 'linux' };
  const config = await addJson('config.v1+json', { ...platform, config: runConfig, rootfs });
  const mediaType = 'application/vnd.oci.image.manifest.v1+json';
  const manifest = await addJson('manifest.v1+json', { schemaVersion: 2, mediaType, config, layers: [layer] });

  const tag = options.version.replace(/[^\w.-]/g, '_');
  const annotations = {
    'org.opencontainers.image.ref.name': tag,
    'io.containerd.image.name': `docker.io/library/trimast:${tag}`,
  };
  const indexes = {
    'oci-layout': { imageLayoutVersion: '1.0.0' },
    'index.json': { schemaVersion: 2, manifests: [{ ...manifest, platform, annotations }] },
    'manifest.json': [{ Config: pathOf(config), RepoTags: [`trimast:${tag}`], Layers: [pathOf(layer)] }],
  };
  for (const [name, value] of Object.entries(indexes)) writeFileSync(join(layout, name), JSON.stringify(value));
}

async function digestOf(path: string): Promise<string> {
  const hash = createHash('sha256');
  await pipeline(createReadStream(path), hash);
  return `sha256:${hash.digest('hex')}`;
}
