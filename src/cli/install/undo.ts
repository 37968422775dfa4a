/** A set-up that fails leaves the machine as it was, so that the same command can be typed again once the cause is mended. */

import { existsSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { returnFilesToRoot } from '../master-user/ownership.ts';
import type { MachinePaths } from './machine-paths.ts';
import { removeMachine } from './remove-machine.ts';
import type { Services } from './services.ts';

function filesBelow(folder: string): string[] {
  if (!existsSync(folder)) return [];
  const entries = readdirSync(folder, { recursive: true, withFileTypes: true });
  return entries.filter((entry) => !entry.isDirectory()).map(({ parentPath, name }) => join(parentPath, name));
}

/** What `reset --master-only`, a recovery or a rebuild has left of an earlier master. */
function setAsideData({ masterData }: MachinePaths): string[] {
  const names = existsSync(masterData) ? readdirSync(masterData) : [];
  return names.filter((name) => /^(before-epoch|corrupt)-/.test(name)).map((name) => join(masterData, name));
}

export async function undoOnFailure(
  paths: MachinePaths,
  services: Services,
  action: () => Promise<void>,
): Promise<void> {
  // Such as an authority of the user's own, or mirrors of registries.
  const spared = new Set([...filesBelow(paths.configDir), ...setAsideData(paths)]);
  try {
    await action();
  } catch (error) {
    await removeMachine(paths, services, { spared })
      .then(() => returnFilesToRoot(paths))
      .catch((cause: Error) => {
        process.stderr.write(
          `trimast: not everything could be removed again ("trimast reset" tries once more): ${cause.message}\n`,
        );
      });
    throw error;
  }
}

/** The same on a worker that is to become a master, too: its node and pods go on. */
export async function undoMasterOnFailure(paths: MachinePaths, action: () => Promise<void>): Promise<void> {
  const before = new Set(filesBelow(paths.configDir));
  try {
    await action();
  } catch (error) {
    for (const file of filesBelow(paths.configDir)) if (!before.has(file)) rmSync(file, { force: true });
    throw error;
  }
}

/** The same on a master that is to become a worker, too: it stays a master. */
export async function undoWorkerOnFailure(services: Services, action: () => Promise<void>): Promise<void> {
  try {
    await action();
  } catch (error) {
    for (const service of ['agent', 'containerd'] as const)
      await services.remove(service).catch((cause: Error) => {
        process.stderr.write(`trimast: ${service} could not be removed again: ${cause.message}\n`);
      });
    throw error;
  }
}
