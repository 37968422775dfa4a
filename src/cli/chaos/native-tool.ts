/**
 * Builds the small C programs for faults that neither Linux nor Node.js provides. They are compiled with the host's
 * compiler, and reused until their source changes.
 */
import { existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { makeDirectorySync, renameDurablySync, syncPathSync } from '../../lib/fs/durable-file.ts';
import { CliError } from '../cli-error.ts';
import { findProgram } from '../host/detect-runtime.ts';
import { repositoryRoot } from '../host/program-paths.ts';
import { tryRun } from '../host/run.ts';

const sources = join(repositoryRoot, 'src/chaos/shims');

export type NativeTool = 'faults' | 'relay';

const flags: Record<NativeTool, readonly string[]> = { faults: ['-shared', '-fPIC', '-ldl'], relay: [] };

let drafts = 0;

export function hasCompiler(): boolean {
  return findProgram('cc') !== undefined;
}

/** Returns the path of the compiled program or library. @throws CliError with the compiler's output */
export async function buildTool(tool: NativeTool, folder: string): Promise<string> {
  const source = join(sources, `${tool}.c`);
  const output = join(folder, tool === 'faults' ? 'faults.so' : tool);
  if (existsSync(output) && statSync(output).mtimeMs > statSync(source).mtimeMs) return output;
  makeDirectorySync(folder, 0o777);
  // Compiles to a temporary name, so that the output appears atomically.
  const draft = `${output}.${process.pid}.${drafts++}`;
  const result = await tryRun('cc', ['-O2', '-o', draft, source, ...flags[tool]]);
  if (result.exitCode !== 0) throw new CliError(`compile ${source}: ${result.stderr.trim()}`);
  syncPathSync(draft);
  renameDurablySync(draft, output);
  return output;
}
