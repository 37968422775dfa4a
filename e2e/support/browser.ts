/** Drives Debian's Chromium as a user would. With TRIMAST_SCREENSHOTS=DIRECTORY, screenshots are saved there. */
import { existsSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { type BrowserContext, chromium, type Page } from 'playwright-core';
import type { Cluster } from './cluster.ts';

const axe = createRequire(import.meta.url).resolve('axe-core/axe.min.js');
const levels = ['wcag2a', 'wcag2aa', 'wcag21a', 'wcag21aa', 'wcag22aa', 'best-practice'];

export const sizes = { wide: { width: 1360, height: 860 }, small: { width: 390, height: 780 } } as const;

const program = '/usr/bin/chromium';

/** Launches Chromium. Its contexts ignore HTTPS errors, because the browser does not know the cluster's CA. */
export async function openBrowser() {
  if (!existsSync(program)) throw new Error(`the dashboard's test needs ${program}: apt-get install chromium`);
  const browser = await chromium.launch({ executablePath: program, args: ['--no-sandbox'] });
  const newContext = (): Promise<BrowserContext> =>
    browser.newContext({ ignoreHTTPSErrors: true, viewport: sizes.wide, colorScheme: 'light' });
  return { newContext, close: () => browser.close() };
}

export async function keepPicture(page: Page, name: string): Promise<void> {
  const folder = process.env.TRIMAST_SCREENSHOTS;
  if (folder) await page.screenshot({ path: join(folder, `${name}.png`) });
}

/**
 * Checks the page's accessibility in light and dark mode, at both sizes, and saves a screenshot of each if
 * TRIMAST_SCREENSHOTS is set. Returns one line per violated rule, mode and size.
 */
export async function barriersEverywhere(page: Page, name: string): Promise<string[]> {
  const found: string[] = [];
  for (const colorScheme of ['light', 'dark'] as const) {
    for (const [size, viewport] of Object.entries(sizes)) {
      await page.emulateMedia({ colorScheme });
      await page.setViewportSize(viewport);
      await keepPicture(page, `${name}-${colorScheme}-${size}`);
      found.push(...(await barriers(page)).map((barrier) => `${name}, ${colorScheme}, ${size}: ${barrier}`));
    }
  }
  await page.emulateMedia({ colorScheme: 'light' });
  await page.setViewportSize(sizes.wide);
  return found;
}

/** Opens the dashboard as the cluster's administrator. */
export async function signIn(browser: { newContext(): Promise<BrowserContext> }, cluster: Cluster): Promise<Page> {
  const page = await (await browser.newContext()).newPage();
  await page.goto((await cluster.must('ui', '--no-open')).trim());
  await page.getByRole('heading', { name: 'Masters' }).waitFor();
  return page;
}

/** Returns the accessibility violations that axe finds: one line per rule, with the first offending element. */
export async function barriers(page: Page): Promise<string[]> {
  // Evaluates axe directly, because the page's Content Security Policy blocks injected script elements.
  await page.evaluate(readFileSync(axe, 'utf8'));
  return page.evaluate(async (values) => {
    const { axe, document } = globalThis as unknown as TestedPage;
    // Waits for animations to finish, because colors in transition would give false contrast violations.
    const passing = document
      .getAnimations()
      .filter(({ effect }) => Number.isFinite(effect.getComputedTiming().endTime));
    await Promise.allSettled(passing.map(({ finished }) => finished));
    const { violations } = await axe.run({ runOnly: { type: 'tag', values } });
    return violations.map(({ id, nodes }) => `${id}: ${nodes[0]?.html}`);
  }, levels);
}

interface TestedPage {
  readonly axe: { run(options: object): Promise<AxeResults> };
  readonly document: {
    getAnimations(): readonly {
      readonly finished: Promise<unknown>;
      readonly effect: { getComputedTiming(): { readonly endTime: number } };
    }[];
  };
}

interface AxeResults {
  readonly violations: readonly { readonly id: string; readonly nodes: readonly { readonly html: string }[] }[];
}
