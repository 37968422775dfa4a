/** @deprecated A released import path. Use src/lib/process/program.ts. */
import { programVersion as version } from '../lib/process/program.ts';

export function programVersion(): string {
  return version;
}
