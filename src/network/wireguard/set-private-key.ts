/**
 * Gives a device its private key. `wg` takes a key only as a file, and Ubuntu's AppArmor profile lets it open files
 * only below /etc/wireguard. A `wg` that is refused the key gets a copy there for the length of one call.
 */
import { existsSync } from 'node:fs';
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { runTool } from '../../lib/process/run-tool.ts';

export const confinedKeyDirectory = '/etc/wireguard';

/** `wg` can read the key neither in place nor as a copy. */
export class UnreadableKeyError extends Error {}

const isRefused = (error: Error): boolean => error.message.includes('fopen: Permission denied');
const copyPath = (device: string, directory: string): string => join(directory, `${device}.temporary-key`);

/** @throws UnreadableKeyError, or Error with the message of `wg` */
export async function setPrivateKey(device: string, keyFile: string, directory: string): Promise<void> {
  const set = (file: string) => runTool('wg', ['set', device, 'private-key', file]);
  const unreadable = (cause: Error): never => {
    throw new UnreadableKeyError(
      `"wg" may not read ${keyFile}, and a copy in ${directory} does not help (${cause.message}): let its AppArmor or SELinux policy read one of them`,
      { cause },
    );
  };
  try {
    await set(keyFile);
    return;
  } catch (error) {
    if (!isRefused(error as Error)) throw error;
  }
  const copy = copyPath(device, directory);
  try {
    await mkdir(directory, { recursive: true, mode: 0o700 }).catch(unreadable);
    await writeFile(copy, await readFile(keyFile), { mode: 0o600 }).catch(unreadable);
    await set(copy).catch((error: Error) => (isRefused(error) ? unreadable(error) : Promise.reject(error)));
  } finally {
    await removeKeyCopy(device, directory);
  }
}

/** Removes the device's key copy, which also remains if the agent is killed during {@link setPrivateKey}. */
export async function removeKeyCopy(device: string, directory: string): Promise<void> {
  const copy = copyPath(device, directory);
  if (existsSync(copy)) await rm(copy, { force: true });
}
