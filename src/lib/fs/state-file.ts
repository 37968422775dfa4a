/** A small, private JSON file in which a program keeps state across restarts. It is replaced atomically. */
import { readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { makeDirectorySync, replaceFileSync } from './durable-file.ts';

/** Returns undefined if the file is missing, unreadable or not valid JSON. The caller validates the content. */
export function readKept(file: string): unknown {
  try {
    return JSON.parse(readFileSync(file, 'utf8'));
  } catch {
    return undefined;
  }
}

/**
 * The file is durable when the call returns.
 *
 * @throws Error if it cannot be written
 */
export function writeKept(file: string, value: unknown): void {
  makeDirectorySync(dirname(file));
  replaceFileSync(file, `${JSON.stringify(value, undefined, 2)}\n`);
}
