import type { NewObject } from '../edit/new-objects.ts';
import { Failure } from './call.ts';
import { type Answer, type ChangeOptions, make } from './change.ts';
import { kindByName, pathOf } from './kinds.ts';

const notFound = 404;

/**
 * Creates the objects in order, because later ones may depend on earlier ones. `made` collects the indexes of the
 * created objects, so that a retry resumes where this call failed.
 *
 * @throws Error that names the object
 */
export async function createAll(
  objects: readonly NewObject[],
  namespace: string,
  made: Set<number>,
  options: ChangeOptions,
): Promise<Answer[]> {
  const answers: Answer[] = [];
  for (const [index, object] of objects.entries()) {
    if (made.has(index)) continue;
    const { kind: kindName, metadata } = object;
    try {
      answers.push(await make({ method: 'POST', path: placeOf(object, namespace), body: object }, options));
      if (!options.isTrial) made.add(index);
    } catch (error) {
      // Ignore a 404 in a dry run: the object's namespace may be an earlier object of this list, which the dry run did
      // not store.
      if (options.isTrial && objects.length > 1 && error instanceof Failure && error.status === notFound) continue;
      const text = `${kindName} ${metadata.name ?? ''}: ${(error as Error).message}`;
      throw error instanceof Failure
        ? new Failure(error.status, text, error.causes)
        : new Error(text, { cause: error });
    }
  }
  return answers;
}

function placeOf({ apiVersion, kind: name, metadata }: NewObject, namespace: string): string {
  const kind = kindByName(apiVersion, name);
  if (!kind) throw new Error(`the cluster does not serve this kind in ${apiVersion}.`);
  return pathOf({ ...kind, version: apiVersion.split('/').at(-1)! }, metadata.namespace ?? namespace);
}
