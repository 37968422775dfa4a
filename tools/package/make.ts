/**
 * `./trimast package` builds self-contained packages, for machines without Node.js, npm or a registry.
 *
 *   --out FOLDER       the output directory (default: packages)
 *   --format LIST      any of tar, deb, rpm and image (default: tar,deb)
 *   --arch x64|arm64   (default: this machine's)
 *   --version TEXT     (default: from package.json)
 *   --quick            faster compression, larger files
 */
import { mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { findProgram } from '../../src/cli/host/detect-runtime.ts';
import { repository } from './bundle.ts';
import { debianArchitectures, makeDebianPackage } from './debian.ts';
import { makeImage } from './image.ts';
import { type Architecture, makeProgramFolder, type PackageOptions } from './program-folder.ts';
import { makeRpm, rpmArchitectures, rpmVersion } from './rpm.ts';
import { must } from './run.ts';

interface Format {
  readonly file: string;
  readonly needs: readonly [program: string, debianPackage: string];
  readonly make: (program: string, file: string, options: PackageOptions) => Promise<void>;
}

const text = { type: 'string' } as const;
const { values } = parseArgs({
  options: { out: text, format: text, arch: text, version: text, quick: { type: 'boolean' } },
});
const { version: own } = JSON.parse(readFileSync(join(repository, 'package.json'), 'utf8'));
const { version = own, quick: isQuick = false } = values;
const architecture = (values.arch ?? process.arch) as Architecture;
if (!(architecture in debianArchitectures)) throw new Error(`--arch must be x64 or arm64, not "${architecture}"`);
const name = `trimast-${version}-linux-${architecture}`;

const debianFile = `trimast_${version}_${debianArchitectures[architecture]}.deb`;
const rpmFile = `trimast-${rpmVersion(version)}-1.${rpmArchitectures[architecture]}.rpm`;
const formats = new Map<string, Format>([
  ['tar', { file: `${name}.tar.gz`, needs: ['tar', 'tar'], make: makeArchive }],
  ['deb', { file: debianFile, needs: ['dpkg-deb', 'dpkg'], make: makeDebianPackage }],
  ['rpm', { file: rpmFile, needs: ['rpmbuild', 'rpm'], make: makeRpm }],
  ['image', { file: `${name}.image.tar`, needs: ['mmdebstrap', 'mmdebstrap'], make: makeImage }],
]);

function formatNamed(wanted: string): Format {
  const format = formats.get(wanted);
  if (!format)
    throw new Error(
      `unknown format "${wanted}": --format takes a comma-separated list of ${[...formats.keys()].join(', ')}`,
    );
  const [program, debianPackage] = format.needs;
  if (!findProgram(program))
    throw new Error(
      `the ${wanted} format needs ${program}, which is not installed (on Debian: apt-get install ${debianPackage})`,
    );
  return format;
}

async function makeArchive(program: string, file: string): Promise<void> {
  const options = ['--owner=0', '--group=0', '--sort=name', '-I', isQuick ? 'gzip -1' : 'gzip -9'];
  await must('tar', ['-C', dirname(program), ...options, '-cf', `${file}.new`, basename(program)]);
  renameSync(`${file}.new`, file);
}

const work = mkdtempSync(join(tmpdir(), 'trimast-package-'));
try {
  const wanted = (values.format ?? 'tar,deb').split(',').map(formatNamed);
  const out = resolve(values.out ?? join(repository, 'packages'));
  mkdirSync(out, { recursive: true });
  const program = join(work, name);
  await makeProgramFolder(program, architecture, version);
  for (const { file, make } of wanted) {
    await make(program, join(out, file), { architecture, version, isQuick });
    console.log(`${join(out, file)}  ${Math.round(statSync(join(out, file)).size / 1e6)} MB`);
  }
} catch (error) {
  console.error(`trimast package: ${(error as Error).message}`);
  process.exitCode = 1;
} finally {
  rmSync(work, { recursive: true, force: true });
}
