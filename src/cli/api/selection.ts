/** Resolves the arguments of commands such as `get`, `delete` and `scale` to objects, by kubectl's rules. */
import type { TypedObject } from '../../api/types.ts';
import type { DiscoveredResource } from '../../client/discovery.ts';
import { usageError } from '../usage-error.ts';
import type { ApiOptions, ApiSession, ObjectLocation } from './api-session.ts';
import { readManifests } from './read-manifests.ts';
import { parseTarget, type Target } from './target.ts';

export const pageSize = 500;

export interface SelectionOptions extends ApiOptions {
  readonly filename?: string[] | undefined;
  readonly recursive?: boolean | undefined;
  readonly selector?: string | undefined;
  readonly fieldSelector?: string | undefined;
  readonly all?: boolean | undefined;
  readonly allNamespaces?: boolean | undefined;
}

/** Selects one object by name or, without a name, all objects that match the selectors. */
export interface Query {
  readonly resource: DiscoveredResource;
  readonly namespace: string | undefined;
  readonly name?: string | undefined;
}

/** Parses `TYPE[,TYPE…] [NAME…]` or `TYPE/NAME…`. Pure. */
export function parseTargets([first = '', ...rest]: readonly string[]): Target[] {
  if (first === '') throw usageError('no resource given: use TYPE NAME, TYPE/NAME or -f FILE');
  if (first.includes('/')) {
    const bare = rest.find((arg) => !arg.includes('/'));
    if (bare !== undefined) throw usageError(`"${bare}": after ${first}, every argument must be TYPE/NAME`);
    return [first, ...rest].map((arg) => parseTarget(arg, undefined));
  }
  const names = rest.length > 0 ? rest : [undefined];
  return [...new Set(first.split(','))].flatMap((type) => names.map((name) => parseTarget(type, name)));
}

/**
 * Turns the arguments and options into queries. @throws CliError for arguments that contradict each other, before any
 * object is touched
 */
export async function resolveQueries(
  session: ApiSession,
  args: readonly string[],
  options: SelectionOptions,
): Promise<Query[]> {
  const { filename, recursive, all, allNamespaces } = options;
  const filter = options.selector ? '--selector' : options.fieldSelector ? '--field-selector' : undefined;
  const wide = filter ?? (all ? '--all' : undefined);
  if (filter && all) throw usageError(`use either ${filter} or --all, not both`);
  if (filename) {
    if (args.length > 0) throw usageError('use either a resource type with names or -f FILE, not both');
    if (wide || allNamespaces) throw usageError(`use either ${wide ?? '--all-namespaces'} or -f FILE, not both`);
    return Promise.all(readManifests(filename, recursive).map((manifest) => session.locate(manifest)));
  }
  if (recursive) throw usageError('--recursive needs -f DIRECTORY');
  const queries: Query[] = [];
  for (const { resource: type, name } of parseTargets(args)) {
    if (name !== undefined && wide) throw usageError(`use either object names or ${wide}, not both`);
    for (const resource of await session.resourcesOf(type)) {
      if (name !== undefined && allNamespaces && resource.namespaced)
        throw usageError('an object cannot be selected by name with --all-namespaces');
      queries.push({ resource, namespace: allNamespaces ? undefined : session.namespaceFor(resource), name });
    }
  }
  return queries;
}

/** Returns the objects that a command will change. A type without names needs a selector or `--all`. */
export async function locateObjects(
  session: ApiSession,
  args: readonly string[],
  options: SelectionOptions,
): Promise<ObjectLocation[]> {
  const locations: ObjectLocation[] = [];
  for (const query of await resolveQueries(session, args, options)) {
    const { resource, namespace, name } = query;
    if (name !== undefined) locations.push({ resource, namespace, name });
    else if (!options.all && !options.selector?.trim() && !/\w/.test(options.fieldSelector ?? ''))
      throw usageError(`no name given for ${resource.resource}: add names, --selector or --all`);
    else {
      for (const { metadata } of await listObjects(session, query, options))
        locations.push({ resource, namespace: metadata?.namespace, name: metadata!.name! });
    }
  }
  return locations;
}

export async function listObjects(
  session: ApiSession,
  query: Query,
  options: SelectionOptions,
): Promise<TypedObject[]> {
  return (await listWithVersion(session, query, options)).items;
}

export async function listWithVersion(
  { client }: ApiSession,
  { resource, namespace }: Query,
  { selector: labelSelector, fieldSelector }: SelectionOptions,
): Promise<{ readonly items: TypedObject[]; readonly resourceVersion: string }> {
  const items: TypedObject[] = [];
  for (let next: string | undefined; ; ) {
    const page = await client.list(resource, {
      namespace,
      labelSelector,
      fieldSelector,
      limit: pageSize,
      continue: next,
    });
    items.push(...page.items);
    next = page.continue;
    if (!next) return { items, resourceVersion: page.resourceVersion };
  }
}
