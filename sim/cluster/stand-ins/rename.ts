/** Stands in for `renameDurably`, on the simulated disk. */
import { rename } from '../../disk/files.ts';
import { mounted } from '../../disk/mounted.ts';

export async function renameDurably(from: string, to: string): Promise<void> {
  await rename(from, to);
  mounted().disk.syncNames();
}
