/** A few facts that a program keeps over its restarts: a small file of JSON, replaced as a whole, that other users cannot read. */
import { readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { makeDirectorySync, replaceFileSync } from './durable-file.ts';

/** Undefined: there is none, or none that can be read. What is in it is for the caller to check. */
export function readKept(file: string): unknown {
  try {
    return JSON.parse(readFileSync(file, 'utf8'));
  } catch {
    return undefined;
  }
}

/** On disk when the call returns. @throws Error where nothing can be written */
export function writeKept(file: string, value: unknown): void {
  makeDirectorySync(dirname(file));
  replaceFileSync(file, `${JSON.stringify(value, undefined, 2)}\n`);
}
