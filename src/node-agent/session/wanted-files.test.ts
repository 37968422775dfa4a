import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { systemClock } from '../../lib/clock.ts';
import { createLogger } from '../../lib/logger.ts';
import { WantedFiles } from './wanted-files.ts';

let folder: string;
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'wanted-'));
});
afterEach(() => rm(folder, { recursive: true }));

const pod = { resource: 'pods', namespace: 'default', name: 'p', object: { kind: 'Pod' } };
const secret = {
  resource: 'secrets',
  namespace: 'default',
  name: 's',
  object: { kind: 'Secret', data: { a: 'aHVzaA' } },
};
const state = { revision: '7', objects: [pod, secret] };

function files() {
  return new WantedFiles(
    { disk: join(folder, 'disk.json'), memory: join(folder, 'memory.json') },
    systemClock,
    createLogger('test'),
  );
}

describe('WantedFiles', () => {
  it('keeps Secrets off the disk, and loads the complete state', async () => {
    const before = files();
    before.save(() => state);
    await before.flush();
    expect(await readFile(join(folder, 'disk.json'), 'utf8')).not.toContain('aHVzaA');
    expect(await files().load()).toEqual(state);
  });

  it('resets the revision when a reboot has erased the Secrets file', async () => {
    const before = files();
    before.save(() => state);
    await before.flush();
    await rm(join(folder, 'memory.json'));
    expect(await files().load()).toEqual({ revision: '0', objects: [pod] });
  });

  it('moves Secrets out of a file that an earlier version wrote', async () => {
    await writeFile(join(folder, 'disk.json'), JSON.stringify({ format: 1, ...state }));
    const now = files();
    expect(await now.load()).toMatchObject(state);
    await now.flush();
    expect(await readFile(join(folder, 'disk.json'), 'utf8')).not.toContain('aHVzaA');
    expect(await files().load()).toEqual(state);
  });
});
