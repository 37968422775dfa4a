/** `trimast delete RESOURCE NAME…` or `delete -f FILE`: asks the server to delete; finalizers and grace periods run after it returns. */
import { isReason } from '../../api/status.ts';
import { type ApiOptions, type ApiSession, type ObjectLocation, withSession } from '../api/api-session.ts';
import { readManifests } from '../api/read-manifests.ts';
import { parseTarget } from '../api/target.ts';
import { CliError } from '../cli-error.ts';

export interface DeleteCommandOptions extends ApiOptions {
  readonly filename?: string[] | undefined;
  readonly gracePeriod?: number | undefined;
  readonly ignoreNotFound?: boolean | undefined;
}

export async function deleteObjects(
  typed: string | undefined,
  names: readonly string[],
  options: DeleteCommandOptions,
): Promise<void> {
  if (options.filename && typed !== undefined)
    throw new CliError('give either a resource and names or -f FILE, not both', { exitCode: 2 });
  await withSession(options, async (session) => {
    const all = options.filename ? await fromFiles(session, options.filename) : await fromNames(session, typed, names);
    for (const { resource, namespace, name } of all) {
      try {
        await session.client.delete(
          resource,
          { namespace, name },
          options.gracePeriod === undefined ? {} : { gracePeriodSeconds: options.gracePeriod },
        );
        process.stdout.write(`${resource.singular || resource.resource}/${name} deleted\n`);
      } catch (error) {
        if (!options.ignoreNotFound || !isReason(error, 'NotFound')) throw error;
      }
    }
  });
}

function fromNames(session: ApiSession, typed = '', names: readonly string[]): Promise<ObjectLocation[]> {
  const targets = typed.includes('/')
    ? [typed, ...names].map((one) =>
        one.includes('/') ? parseTarget(one, undefined) : parseTarget(typed.split('/')[0]!, one),
      )
    : names.map((name) => parseTarget(typed, name));
  if (typed === '' || targets.length === 0) {
    throw new CliError('delete what? Give a resource and names, or -f FILE', { exitCode: 2 });
  }
  return Promise.all(
    targets.map(async (target) => {
      const resource = await session.resource(target.resource);
      return { resource, namespace: session.namespaceFor(resource), name: target.name! };
    }),
  );
}

function fromFiles(session: ApiSession, files: readonly string[]): Promise<ObjectLocation[]> {
  return Promise.all(
    readManifests(files)
      .reverse()
      .map((manifest) => session.locate(manifest)),
  );
}
