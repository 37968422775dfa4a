/**
 * `npm run release`: builds the packages of a clean checkout, an SBOM for each architecture, and SHA256SUMS.
 * It tags and publishes nothing.
 *
 *   --out DIRECTORY             must be empty (default: packages/release-VERSION)
 *   --arch x64|arm64            may be repeated (default: both)
 *   --quick                     compresses less, for a trial
 *   --sign KEY                  signs SHA256SUMS with this gpg key
 *   --apt-repository DIRECTORY  adds the Debian packages to the apt repository there, and signs it
 *   --from DIRECTORY            signs the release there instead of building one
 */
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { findProgram } from '../../src/cli/host/detect-runtime.ts';
import { must } from '../package/run.ts';
import { signedIndex } from './apt-repository.ts';
import { writeChecksums } from './checksums.ts';
import { billOfMaterials, bundledPackages, type Dependency } from './sbom.ts';
import { signRelease } from './sign-release.ts';
import { SigningKey } from './signing-key.ts';

const root = resolve(import.meta.dirname, '../..');
/** The dashboard is built separately, so the bundle's license files do not name its packages. */
const dashboardPackages = ['preact', '@preact/signals', '@preact/signals-core', '@xterm/xterm', '@xterm/addon-fit'];
const manifestOf = (directory: string) => JSON.parse(readFileSync(join(root, directory, 'package.json'), 'utf8'));
const product: Dependency = manifestOf('.');

async function release(): Promise<void> {
  const text = { type: 'string' } as const;
  const { values } = parseArgs({
    options: {
      out: text,
      arch: { ...text, multiple: true },
      quick: { type: 'boolean' },
      sign: text,
      'apt-repository': text,
      from: text,
    },
  });
  const { from, sign, 'apt-repository': repository } = values;
  if (sign === undefined && (from ?? repository) !== undefined)
    throw new Error('--from and --apt-repository need --sign KEY');
  if (from !== undefined && (values.out ?? values.arch ?? values.quick) !== undefined)
    throw new Error('--from builds nothing, so it cannot be combined with --out, --arch or --quick');
  // Checks the key and the repository first, because the build takes minutes.
  const key = sign === undefined ? undefined : await SigningKey.find(sign);
  if (key && repository !== undefined) {
    if (!findProgram('apt-ftparchive')) throw new Error('--apt-repository needs the Debian package apt-utils');
    await signedIndex(resolve(repository), key);
  }
  const out = resolve(from ?? values.out ?? join(root, `packages/release-${product.version}`));
  if (from === undefined) await build(out, values.arch ?? ['x64', 'arm64'], values.quick ?? false);
  if (!key) return;
  await signRelease(out, key, repository === undefined ? undefined : resolve(repository));
  console.log(`SHA256SUMS.asc is signed by ${key.fingerprint}`);
  if (repository !== undefined) console.log(`the apt repository is in ${resolve(repository)}`);
}

async function build(out: string, architectures: readonly string[], isQuick: boolean): Promise<void> {
  const changes = await must('git', ['-C', root, 'status', '--porcelain']);
  if (changes !== '') throw new Error(`commit or remove these changes first:\n${changes}`);
  mkdirSync(out, { recursive: true });
  if (readdirSync(out).length > 0)
    throw new Error(`${out} is not empty: remove it, or choose another directory with --out`);
  for (const architecture of architectures) {
    const args = ['--out', out, '--arch', architecture, '--format=tar,deb,rpm,image', ...(isQuick ? ['--quick'] : [])];
    process.stdout.write(await must(process.execPath, [join(root, 'tools/package/make.ts'), ...args]));
    await writeSbom(out, architecture);
  }
  console.log(`${writeChecksums(out)} files and SHA256SUMS are in ${out}`);
}

/** Writes the SBOM from the archive's contents, because the lock file also lists packages that are not shipped. */
async function writeSbom(out: string, architecture: string): Promise<void> {
  const base = join(out, `trimast-${product.version}-linux-${architecture}`);
  const licenses = await must('tar', ['-xzOf', `${base}.tar.gz`, '--wildcards', '*/LICENSES.txt']);
  const packages = [
    ...bundledPackages(licenses),
    ...dashboardPackages.map((name) => manifestOf(`node_modules/${name}`)),
  ];
  const nodeVersion = manifestOf('tools/node').optionalDependencies[`node-linux-${architecture}`];
  writeFileSync(
    `${base}.cdx.json`,
    `${JSON.stringify(billOfMaterials(product, nodeVersion, packages), undefined, 2)}\n`,
  );
}

await release().catch((error: Error) => {
  console.error(`release: ${error.message}`);
  process.exitCode = 1;
});
