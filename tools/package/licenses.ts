/** Collects the licenses of the third-party code in the bundle. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/** Returns the license texts of the npm packages that contain `modules`, the paths of the bundled files. */
export function collectLicenses(modules: readonly string[]): string {
  const folders = new Set(modules.map(packageFolder).filter((folder) => folder !== undefined));
  return [...folders].sort().map(licenseOf).join('\n');
}

function packageFolder(file: string): string | undefined {
  return /^\/.*\/node_modules\/(?:@[^/]+\/)?[^/]+/.exec(file)?.[0];
}

function licenseOf(folder: string): string {
  const { name, version, license } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
  const file = readdirSync(folder).find((entry) => /^(licen[cs]e|copying)/i.test(entry));
  const text = file === undefined ? `${license}` : readFileSync(join(folder, file), 'utf8').trim();
  return `=== ${name} ${version} (${license}) ===\n\n${text}\n`;
}
