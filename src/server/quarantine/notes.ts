/**
 * Stores quarantine records that are not in the store yet, one file each. They preserve a verdict across the restart of
 * a sole master.
 */
import { existsSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { ConfigMap } from '../../api/generated/types/core-v1.ts';
import { readKept, writeKept } from '../../lib/fs/state-file.ts';
import { fromConfigMap, type QuarantineRecord, recordName, toConfigMap } from './record.ts';

const fileOf = (directory: string, record: QuarantineRecord) => join(directory, `${recordName(record)}.json`);

export function writeNote(directory: string, record: QuarantineRecord): void {
  writeKept(fileOf(directory, record), toConfigMap(record));
}

export function removeNote(directory: string, record: QuarantineRecord): void {
  rmSync(fileOf(directory, record), { force: true });
}

export function readNotes(directory: string): QuarantineRecord[] {
  const files = existsSync(directory) ? readdirSync(directory).filter((name) => name.endsWith('.json')) : [];
  return files.flatMap((name) => fromConfigMap(readKept(join(directory, name)) as ConfigMap | undefined) ?? []);
}
