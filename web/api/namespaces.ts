/** The namespaces that a user can choose from. */
import { signal } from '@preact/signals';
import { getJson } from './call.ts';
import { kindById } from './kinds.ts';
import { mayList } from './rights.ts';
import { session } from './session.ts';

export const namespaces = signal<readonly string[]>([]);
/**
 * False if the user may not list namespaces. {@link namespaces} then holds those in which the user has a RoleBinding.
 */
export const seesAll = signal(true);

export const namespacesPath = '/api/v1/namespaces';
export const namespacesAccept = 'application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1';

export interface Named {
  readonly items: readonly { readonly metadata: { readonly name: string } }[];
}

/** Must be called after the kinds and permissions are loaded. */
export function mayListNamespaces(): boolean {
  const kind = kindById('namespaces');
  return kind !== undefined && mayList(kind, '');
}

/**
 * Must be called after the session, kinds and permissions are loaded. A user who may not list namespaces gets those of
 * the session, without a request.
 *
 * @throws Failure
 */
export async function findNamespaces(): Promise<void> {
  seesAll.value = mayListNamespaces();
  if (seesAll.value) learnNamespaces(await getJson<Named>(namespacesPath, { accept: namespacesAccept }));
  else namespaces.value = session.value?.namespaces ?? [];
}

export function learnNamespaces({ items }: Named): void {
  seesAll.value = true;
  namespaces.value = items.map(({ metadata }) => metadata.name);
}
