/** RocksDB is machine code: npm's package has it for some machines only. */
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';

/** Why no master runs on this machine; undefined when one does. */
export function nativePartProblem(
  folder = dirname(createRequire(import.meta.url).resolve('@nxtedition/rocksdb')),
  machine = `${process.platform}-${process.arch}`,
): string | undefined {
  // In our own packages, of npm, built on this machine.
  const places = ['rocksdb.node', join('prebuilds', machine), 'build/Release'];
  if (places.some((place) => existsSync(join(folder, place)))) return undefined;
  return `masters do not run on ${machine}: there is no RocksDB for it. Workers do; docs/start/ha-cluster.md says more`;
}
