/** The shell completion scripts of the packages. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { must } from './run.ts';

export const completionPaths = {
  bash: 'usr/share/bash-completion/completions/trimast',
  zsh: 'usr/share/zsh/vendor-completions/_trimast',
  fish: 'usr/share/fish/vendor_completions.d/trimast.fish',
};

/**
 * Writes the completion scripts below `root`. It generates them by running the CLI from source, because the packaged
 * program may be built for another architecture.
 */
export async function writeCompletions(root: string, paths = completionPaths): Promise<void> {
  const main = join(import.meta.dirname, '../../src/cli/main.ts');
  for (const [shell, path] of Object.entries(paths)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), await must(process.execPath, [main, 'completion', shell]));
  }
}
