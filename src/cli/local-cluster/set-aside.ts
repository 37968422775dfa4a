/** Sets a data directory aside instead of deleting it: it is renamed, with the reason and time in the new name. */
import { existsSync } from 'node:fs';
import { renameDurablySync } from '../../lib/fs/durable-file.ts';

/** Returns the new path, or undefined if the directory did not exist. */
export function setAside(folder: string, why: string): string | undefined {
  if (!existsSync(folder)) return undefined;
  const time = new Date().toISOString().replace(/[-:]/g, '').replace(/\.\d+/, '');
  for (let count = 1; ; count++) {
    const aside = `${folder}.${why}-${time}${count === 1 ? '' : `-${count}`}`;
    if (existsSync(aside)) continue;
    renameDurablySync(folder, aside);
    return aside;
  }
}
