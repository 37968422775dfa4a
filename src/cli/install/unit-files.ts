/** The files of this machine's systemd units. */
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { writeAtomically } from '../../pki/pki-directory.ts';
import { type ServiceName, unitName } from './systemd-units.ts';

export const unitFile = (service: ServiceName): string => join('/etc/systemd/system', unitName(service));

/** A file that is there keeps its mode. */
export function writeUnit(service: ServiceName, text: string): void {
  const mode = statSync(unitFile(service), { throwIfNoEntry: false })?.mode ?? 0o644;
  writeAtomically(unitFile(service), text, mode & 0o777);
}
