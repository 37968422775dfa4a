import { isPathName } from '../../client/paths.ts';
import { CliError } from '../cli-error.ts';

export interface Target {
  readonly resource: string;
  readonly name: string | undefined;
}

/** Parses `deployment/hello`, `deployment hello` or `deployments`. */
export function parseTarget(typed: string, name: string | undefined): Target {
  const slash = typed.indexOf('/');
  if (slash < 0) return { resource: typed, name: name === undefined ? undefined : checkName(name) };
  if (name !== undefined)
    throw new CliError(`"${typed} ${name}": specify the name only once, as TYPE/NAME or TYPE NAME`, { exitCode: 2 });
  return { resource: typed.slice(0, slash), name: checkName(typed.slice(slash + 1)) };
}

function checkName(name: string): string {
  if (isPathName(name) && !name.includes('/')) return name;
  const problem = name === '' ? 'the object name is empty' : `"${name}" is not a valid object name`;
  throw new CliError(`${problem}: use TYPE NAME or TYPE/NAME`, { exitCode: 2 });
}
