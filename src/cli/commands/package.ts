/** `trimast package`: builds packages that install without a package registry. */
import { runScript } from './run-script.ts';

export interface PackageOptions {
  readonly out?: string;
  readonly format?: string;
  readonly arch?: string;
  readonly version?: string;
  readonly quick?: boolean;
}

export async function makePackages({ quick, ...texts }: PackageOptions): Promise<void> {
  const args = Object.entries(texts).map(([name, value]) => `--${name}=${value}`);
  await runScript('tools/package/make.ts', quick ? [...args, '--quick'] : args);
}
