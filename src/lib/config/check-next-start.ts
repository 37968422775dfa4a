/**
 * Validates the configuration before a restart, because a process with an invalid configuration would exit and not
 * start again.
 */
import { programState } from '../process/program.ts';
import { readConfigObject } from './read-config.ts';

/**
 * `read` loads the configuration as startup does. If another version is installed, only the syntax is checked, because
 * that version may accept values that this one does not.
 *
 * @throws Error that describes the problem
 */
export function checkNextStart(
  file: string,
  read: () => unknown,
  { version, installed }: Pick<ReturnType<typeof programState>, 'version' | 'installed'> = programState(),
): void {
  if (installed === version) read();
  else readConfigObject(file);
}
