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
  if (name !== undefined) throw new CliError(`"${typed} ${name}": give the name once`, { exitCode: 2 });
  return { resource: typed.slice(0, slash), name: checkName(typed.slice(slash + 1)) };
}

function checkName(name: string): string {
  if (isPathName(name) && !name.includes('/')) return name;
  const problem = name === '' ? 'the object name is empty' : `"${name}" is not an object name`;
  throw new CliError(`${problem}: give RESOURCE NAME or RESOURCE/NAME`, { exitCode: 2 });
}
