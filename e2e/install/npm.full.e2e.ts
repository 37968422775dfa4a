/**
 * Tests that an npm installation of the last commit serves the dashboard, although the repository contains no build of
 * the dashboard.
 */
import { execFile } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { openBrowser } from '../support/browser.ts';

const repository = resolve(import.meta.dirname, '../..');
const work = mkdtempSync(join(tmpdir(), 'trimast-npm-'));
const clone = join(work, 'clone');
const env = {
  ...process.env,
  PATH: `${dirname(process.execPath)}:${process.env.PATH}`,
  XDG_CACHE_HOME: join(work, 'cache'),
};
let browser: Awaited<ReturnType<typeof openBrowser>>;

async function run(program: string, ...args: string[]): Promise<string> {
  return (await promisify(execFile)(program, args, { cwd: work, env })).stdout.trim();
}

beforeAll(async () => {
  await run('git', 'clone', '--quiet', '--depth=1', `file://${repository}`, clone);
  browser = await openBrowser();
});
afterAll(async () => {
  await browser?.close();
  rmSync(work, { recursive: true, force: true });
});

const sources: Readonly<Record<string, () => Promise<string>>> = {
  git: async () => `git+file://${clone}`,
  pack: async () => join(work, await run('npm', 'pack', '--silent', clone)),
};

test.each(Object.keys(sources))(
  'after npm install -g from %s, the dashboard is served, and is rebuilt when its source changes',
  { timeout: 600_000 },
  async (name) => {
    const prefix = join(work, name);
    await run('npm', 'install', '-g', '--prefix', prefix, '--no-audit', '--prefer-offline', await sources[name]!());
    const installed = join(prefix, 'lib/node_modules/trimast');
    const trimast = (...args: string[]) => run(join(prefix, 'bin/trimast'), '--dir', join(prefix, 'cluster'), ...args);
    const showsHeading = async (heading: string) => {
      const page = await (await browser.newContext()).newPage();
      await page.goto(await trimast('ui', '--no-open'));
      await page.getByRole('heading', { name: heading, exact: true }).waitFor();
      // Opens the YAML tab, because its code is loaded on demand and includes the YAML library.
      await page.goto(new URL('object/namespaces/default?tab=yaml', page.url()).href);
      await expect.poll(() => page.getByRole('textbox', { name: 'YAML' }).inputValue()).toContain('name: default');
      await page.context().close();
    };
    try {
      await trimast('up', '--masters', '1', '--workers', '0');
      await showsHeading('Masters');
      expect(existsSync(join(installed, 'src/apiserver/dashboard/pages.json'))).toBe(false);

      // Edits the installed source, as an update would. The next start must replace the cached build.
      const overview = join(installed, 'web/pages/overview.tsx');
      writeFileSync(overview, readFileSync(overview, 'utf8').replace('<h2>Masters</h2>', '<h2>Updated</h2>'));
      await trimast('down');
      await trimast('up');
      await showsHeading('Updated');
    } finally {
      await trimast('down', '--purge');
    }
  },
);
