/** `trimast test`: runs all checks and tests, or a subset. */
import { runScript } from './run-script.ts';

export async function test(args: readonly string[]): Promise<void> {
  await runScript('tools/test.ts', args);
}
