/**
 * Enables IPv6 forwarding. With forwarding on, the kernel ignores router advertisements, so a node would lose a default
 * route learned from one. Links that accept them now (accept_ra=1) are therefore switched to 2, which accepts them
 * despite forwarding. Links that already forward are left unchanged.
 */
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

const settingsDir = '/proc/sys/net/ipv6/conf';

export async function forwardIPv6(dir = settingsDir): Promise<void> {
  for (const link of await readdir(dir)) {
    // A link can disappear at any time.
    const read = async (name: string) => (await readFile(join(dir, link, name), 'utf8').catch(() => '')).trim();
    if ((await read('accept_ra')) === '1' && (await read('forwarding')) === '0')
      await writeFile(join(dir, link, 'accept_ra'), '2').catch(() => undefined);
  }
  await writeFile(join(dir, 'all', 'forwarding'), '1');
}
