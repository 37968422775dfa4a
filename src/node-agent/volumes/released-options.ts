/** Defaults for the options of `createDiskStorage`, and for the methods of its mounter, that release faf274d lacked. */
import { dirname, resolve } from 'node:path';
import { type WithOptional, withDefaults } from '../../lib/with-defaults.ts';
import type { Mounter } from './mounts.ts';
import type { DiskStorageOptions } from './pod-storage.ts';

type ReleasedMounter = WithOptional<Mounter, 'mount' | 'isMounted' | 'alike'>;
export type ReleasedStorageOptions = Omit<WithOptional<DiskStorageOptions, 'memoryRoot'>, 'mounter'> & {
  readonly mounter?: ReleasedMounter;
};

/** Without `memoryRoot`, the tmpfs for secrets is mounted next to `root`. */
export function completeStorageOptions({ mounter, ...options }: ReleasedStorageOptions): DiskStorageOptions {
  const memoryRoot = options.memoryRoot ?? `${resolve(options.root)}-secrets`;
  return { ...options, memoryRoot, ...(mounter && { mounter: completeMounter(mounter) }) };
}

/** Only types of volume that the release lacked call `mount` and `alike`. */
function completeMounter(mounter: ReleasedMounter): Mounter {
  const lacks = (method: string) => (): Promise<never> =>
    Promise.reject(new Error(`this volume needs a mounter with the method "${method}"`));
  const isMounted = async (target: string) => (await mounter.below(dirname(target))).includes(target);
  return withDefaults(mounter, { isMounted, mount: lacks('mount'), alike: lacks('alike') });
}
