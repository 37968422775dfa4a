import type { GroupVersionResource, TypedObject } from '../../api/types.ts';
import type { HttpClient } from '../../client/http-client.ts';

/** Waits until the object is deleted or replaced. Resolves to the object if it is still there after `timeoutMs`. */
export async function untilGone(
  client: HttpClient,
  resource: GroupVersionResource,
  { metadata }: TypedObject,
  timeoutMs: number,
): Promise<TypedObject | undefined> {
  const { namespace, name = '', uid } = metadata!;
  const fieldSelector = `metadata.name=${name}`;
  const late = AbortSignal.timeout(timeoutMs);
  for (;;) {
    const { items, resourceVersion } = await client.list<TypedObject>(resource, { namespace, fieldSelector });
    if (items[0]?.metadata?.uid !== uid) return undefined;
    if (late.aborted) return items[0];
    const end = new AbortController();
    const options = { namespace, fieldSelector, resourceVersion, signal: AbortSignal.any([late, end.signal]) };
    for await (const { type } of client.watch(resource, options)) if (type === 'DELETED') break;
    end.abort();
  }
}
