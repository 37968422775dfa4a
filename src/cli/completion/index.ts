/**
 * Shell completion. The scripts are generated from the command tree, and start no process when the user presses Tab.
 */
import type { Command } from 'commander';
import { bashScript } from './bash.ts';
import { fishScript } from './fish.ts';
import { completionsOf } from './model.ts';
import { zshScript } from './zsh.ts';

const scripts = { bash: bashScript, zsh: zshScript, fish: fishScript };

export function completionScript(program: Command, shell: keyof typeof scripts): string {
  return scripts[shell](completionsOf(program));
}
