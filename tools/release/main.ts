/**
 * `npm run release`: builds the packages of a clean checkout, an SBOM for each architecture, and SHA256SUMS.
 * It tags and publishes nothing.
 *
 *   --out DIRECTORY   must be empty (default: packages/release-VERSION)
 *   --arch x64|arm64  may be repeated (default: both)
 *   --quick           compresses less, for a trial
 */
import { createHash } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { must } from '../package/run.ts';
import { billOfMaterials, bundledPackages, type Dependency } from './sbom.ts';

const root = resolve(import.meta.dirname, '../..');
/** The dashboard is built separately, so the bundle's license files do not name its packages. */
const dashboardPackages = ['preact', '@preact/signals', '@preact/signals-core', '@xterm/xterm', '@xterm/addon-fit'];
const manifestOf = (directory: string) => JSON.parse(readFileSync(join(root, directory, 'package.json'), 'utf8'));
const product: Dependency = manifestOf('.');

async function release(): Promise<void> {
  const { values } = parseArgs({
    options: { out: { type: 'string' }, arch: { type: 'string', multiple: true }, quick: { type: 'boolean' } },
  });
  const changes = await must('git', ['-C', root, 'status', '--porcelain']);
  if (changes !== '') throw new Error(`commit or remove these changes first:\n${changes}`);
  const out = resolve(values.out ?? join(root, `packages/release-${product.version}`));
  mkdirSync(out, { recursive: true });
  if (readdirSync(out).length > 0)
    throw new Error(`${out} is not empty: remove it, or choose another directory with --out`);
  for (const architecture of values.arch ?? ['x64', 'arm64']) {
    const args = [
      '--out',
      out,
      '--arch',
      architecture,
      '--format=tar,deb,rpm,image',
      ...(values.quick ? ['--quick'] : []),
    ];
    process.stdout.write(await must(process.execPath, [join(root, 'tools/package/make.ts'), ...args]));
    await writeSbom(out, architecture);
  }
  const sha256 = (file: string) =>
    createHash('sha256')
      .update(readFileSync(join(out, file)))
      .digest('hex');
  const sums = readdirSync(out)
    .sort()
    .map((file) => `${sha256(file)}  ${file}\n`);
  writeFileSync(join(out, 'SHA256SUMS'), sums.join(''));
  console.log(`${sums.length} files and SHA256SUMS are in ${out}`);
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
