import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it, vi } from 'vitest';
import { logs } from './logs.ts';

const directory = mkdtempSync(join(tmpdir(), 'logs-'));
const file = join(directory, 'master-1.log');
const lines = Array.from({ length: 3_000 }, (_, index) => `line ${index} ${'ä'.repeat(50)}\n`);
writeFileSync(file, lines.join(''));
afterAll(() => rmSync(directory, { recursive: true }));

vi.mock('../reach/index.ts', () => ({
  reachCluster: () => ({
    kind: 'folder',
    cluster: { members: [{ name: 'master-1' }] },
    paths: { logFile: () => file },
  }),
}));

it.each([0, 2, 2_000, 5_000])(
  "--tail %i prints that many of a component's last lines, or the whole log if it is shorter",
  async (tail) => {
    using stdout = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
    await logs('master-1', undefined, { tail });
    const printed = stdout.mock.calls.map(([text]) => text);
    expect(printed.length).toBe(Math.min(tail, lines.length));
    expect(printed).toEqual(lines.slice(lines.length - printed.length));
  },
);
