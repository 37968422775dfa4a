import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { PkiDirectory } from '../../pki/pki-directory.ts';
import { removeTree } from '../host/remove-tree.ts';
import { MachinePaths } from './machine-paths.ts';
import type { RemoveOptions } from './remove-machine.ts';
import type { Services } from './services.ts';
import { undoOnFailure } from './undo.ts';

// The real function also removes the host's pods and networks.
vi.mock('./remove-machine.ts', () => ({
  removeMachine: async ({ configDir }: MachinePaths, _: Services, { spared }: RemoveOptions) =>
    removeTree(configDir, undefined, spared),
}));
vi.mock('../master-user/ownership.ts', () => ({ returnFilesToRoot: () => undefined }));

it('a rollback restores the CA key that the failed setup has set aside, and leaves older ones alone', async () => {
  using stderr = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  const root = mkdtempSync(join(tmpdir(), 'undo-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const paths = new MachinePaths(root);
  mkdirSync(paths.pkiDir, { recursive: true });
  writeFileSync(join(paths.pkiDir, 'ca.key'), 'the earlier key');
  writeFileSync(join(paths.pkiDir, 'ca.key.replaced-0'), 'an older key');
  const setUp = async () => {
    await new PkiDirectory(paths.pkiDir).init('test');
    throw new Error('the master did not start');
  };
  await expect(undoOnFailure(paths, {} as Services, setUp)).rejects.toThrow('the master did not start');
  const left = readdirSync(paths.pkiDir).map((name) => [name, readFileSync(join(paths.pkiDir, name), 'utf8')]);
  expect(Object.fromEntries(left)).toEqual({ 'ca.key': 'the earlier key', 'ca.key.replaced-0': 'an older key' });
  expect(stderr).toHaveBeenLastCalledWith(expect.stringContaining(`back to ${join(paths.pkiDir, 'ca.key')}`));
});
