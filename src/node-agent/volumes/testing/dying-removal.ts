/**
 * `dying-removal.ts FOLDER N`: removes a pod's directory as the agent does, and kills itself with SIGKILL after N
 * changes. It exits with status 0 if the removal needed no more than that.
 */
import promises from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';

const [folder = '', steps = ''] = process.argv.slice(2);
let left = Number(steps);

function dying<Args extends unknown[], R>(change: (...args: Args) => R): (...args: Args) => R {
  return (...args) => {
    if (left-- === 0) process.kill(process.pid, 'SIGKILL');
    return change(...args);
  };
}

promises.unlink = dying(promises.unlink);
promises.rmdir = dying(promises.rmdir);
promises.rm = dying(promises.rm);
syncBuiltinESMExports();

// Imported only now, so that these modules get the patched functions.
const { createMounter } = await import('../mounts.ts');
const { createDiskStorage } = await import('../pod-storage.ts');
const mounter = createMounter();
const storage = createDiskStorage({
  root: join(folder, 'pods'),
  memoryRoot: join(folder, 'secrets'),
  logsRoot: join(folder, 'logs'),
  clusterDomain: 'cluster.local',
  mounter: { ...mounter, unmount: dying((target: string) => mounter.unmount(target)) },
});
await storage.remove({ namespace: 'default', name: 'web', uid: 'uid-1' });
