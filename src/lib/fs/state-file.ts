/** A few facts that a program keeps over its restarts: a small file of JSON, replaced as a whole, that other users cannot read. */
import { chmodSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';

/** Undefined: there is none, or none that can be read. What is in it is for the caller to check. */
export function readKept(file: string): unknown {
  try {
    return JSON.parse(readFileSync(file, 'utf8'));
  } catch {
    return undefined;
  }
}

/** @throws Error where nothing can be written */
export function writeKept(file: string, value: unknown): void {
  mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
  const temporary = `${file}.tmp`;
  writeFileSync(temporary, `${JSON.stringify(value, undefined, 2)}\n`, { mode: 0o600 });
  // The mode above counts only for a new file.
  chmodSync(temporary, 0o600);
  renameSync(temporary, file);
}
