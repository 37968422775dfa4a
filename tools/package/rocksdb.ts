/** Bundles the RocksDB binding for a package: its JavaScript as one file, and its native code for one architecture. */
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { rolldown } from 'rolldown';
import { collectLicenses } from './licenses.ts';
import { platformPackage } from './platform-package.ts';
import { bindEarlierConditionWait, checkSymbolVersions } from './symbol-versions.ts';

const binding = '@harperfast/rocksdb-js';
const machineCode = 'rocksdb-js.node';
const notice = `${machineCode} was changed: it binds std::condition_variable::wait at version GLIBCXX_3.4.11.\n`;

/**
 * Writes the binding into `modules`, the package's node_modules directory.
 *
 * @throws Error if the native code would not run on RHEL 9
 */
export async function bundleRocksdb(modules: string, architecture: string): Promise<void> {
  const bundle = await rolldown({
    input: createRequire(import.meta.url).resolve(binding),
    platform: 'node',
    // Leaves out msgpackr-extract, an optional accelerator for an encoding that Trimast does not use.
    external: ['msgpackr-extract'],
    logLevel: 'silent',
  });
  const [{ code, moduleIds }] = (await bundle.generate({ format: 'cjs', comments: false })).output;
  await bundle.close();
  writePackage(modules, binding, 'index.cjs', code);
  writeFileSync(join(modules, binding, 'LICENSES.txt'), `${collectLicenses(moduleIds)}\n${notice}`);

  const build = `${binding}-linux-${architecture}-glibc`;
  const scratch = join(modules, '.fetched');
  const elf = readFileSync(join(await platformPackage(build, scratch), machineCode));
  rmSync(scratch, { recursive: true, force: true });
  bindEarlierConditionWait(elf);
  checkSymbolVersions(elf, build);
  writePackage(modules, build, machineCode, elf);
}

function writePackage(modules: string, name: string, main: string, content: string | Buffer): void {
  mkdirSync(join(modules, name), { recursive: true });
  writeFileSync(join(modules, name, main), content);
  writeFileSync(join(modules, name, 'package.json'), `${JSON.stringify({ name, main })}\n`);
}
