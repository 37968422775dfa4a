import type { GroupVersionResource, TypedObject } from '../../api/types.ts';
import type { ApiClient } from '../../client/types.ts';

const pageSize = 500;

/** Lists all objects of a resource in all namespaces, page by page. */
export async function listAll<T extends TypedObject>(
  client: Pick<ApiClient, 'list'>,
  resource: GroupVersionResource,
): Promise<T[]> {
  const items: T[] = [];
  let next: string | undefined;
  do {
    const page = await client.list<T>(resource, { limit: pageSize, continue: next });
    items.push(...page.items);
    next = page.continue;
  } while (next);
  return items;
}
