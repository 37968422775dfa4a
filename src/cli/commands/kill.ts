/** `trimast kill MEMBER`: sends SIGKILL to simulate a crash. */
import type { DirOption } from '../local-cluster/open-cluster.ts';
import { end } from './stop.ts';

export async function kill(name: string, options: DirOption): Promise<void> {
  await end(name, options, 'SIGKILL');
}
