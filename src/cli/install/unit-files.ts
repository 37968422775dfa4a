/** The files of this machine's systemd units. */
import { existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { syncDirectorySync } from '../../lib/fs/durable-file.ts';
import { writeAtomically } from '../../pki/pki-directory.ts';
import { type ServiceName, unitName } from './systemd-units.ts';

const unitDirectory = '/etc/systemd/system';

export const unitFile = (service: ServiceName): string => join(unitDirectory, unitName(service));

/** Writes the service's unit file. An existing file keeps its mode. */
export function writeUnit(service: ServiceName, text: string): void {
  const mode = statSync(unitFile(service), { throwIfNoEntry: false })?.mode ?? 0o644;
  writeAtomically(unitFile(service), text, mode & 0o777);
}

/** Syncs the unit directories to disk, because systemctl does not sync the links that `enable` and `disable` change. */
export function syncUnitLinks(): void {
  for (const directory of [join(unitDirectory, 'multi-user.target.wants'), unitDirectory])
    if (existsSync(directory)) syncDirectorySync(directory);
}
