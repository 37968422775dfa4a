/** Whoever is told to begin again ends first, and with a mistake in its configuration would not come back: so that is looked for before. */
import { programState } from '../process/program.ts';
import { readConfigObject } from './read-config.ts';

/**
 * `read`: as a start does it. Where another version is installed, the file must only be readable: that version may know more than this one.
 * @throws Error that names the mistake
 */
export function checkNextStart(
  file: string,
  read: () => unknown,
  { version, installed }: Pick<ReturnType<typeof programState>, 'version' | 'installed'> = programState(),
): void {
  if (installed === version) read();
  else readConfigObject(file);
}
