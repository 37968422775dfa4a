/**
 * Streams a watch. It takes the next event only when the gRPC stream can accept more, so a slow client falls behind in
 * the API server, which may end its watch.
 */
import type { MessageInitShape } from '@bufbuild/protobuf';
import { ApiError } from '../api/status.ts';
import type { GroupVersionResource, KubernetesObject, TypedObject } from '../api/types.ts';
import type { ApiClient } from '../client/types.ts';
import { EventType, type WatchRequest, type WatchResponseSchema } from '../gen/trimast/resource/v1/resource_pb.ts';
import { defaultPageSize, pages } from './list.ts';
import { encodeObject } from './object-form.ts';

const eventTypes = {
  ADDED: EventType.ADDED,
  MODIFIED: EventType.MODIFIED,
  DELETED: EventType.DELETED,
} as const;

type Write = (response: MessageInitShape<typeof WatchResponseSchema>) => Promise<void>;

/**
 * Without a resource version, it first sends the existing objects and a bookmark. Resolves when the signal aborts or
 * the watch ends.
 *
 * @throws ApiError if the list or the watch fails. `Expired` means that the client must list again.
 */
export async function streamWatch(
  client: ApiClient,
  resource: GroupVersionResource,
  request: WatchRequest,
  write: Write,
  signal: AbortSignal,
): Promise<void> {
  const scope = {
    namespace: request.namespace || undefined,
    labelSelector: request.labelSelector || undefined,
    fieldSelector: request.fieldSelector || undefined,
    signal,
  };
  let resourceVersion = request.resourceVersion;
  if (resourceVersion === '') {
    for await (const page of pages(client, resource, { ...scope, limit: defaultPageSize })) {
      for (const item of page.items) await writeObject(write, EventType.ADDED, item, request);
      resourceVersion = page.resourceVersion;
    }
    await write({ type: EventType.BOOKMARK, resourceVersion });
  }
  if (signal.aborted) return;
  for await (const event of client.watch<KubernetesObject>(resource, { ...scope, resourceVersion })) {
    if (signal.aborted) return;
    if (event.type === 'ERROR') throw ApiError.fromStatus(event.object);
    if (event.type === 'BOOKMARK') {
      await write({ type: EventType.BOOKMARK, resourceVersion: event.object.metadata?.resourceVersion ?? '' });
    } else {
      await writeObject(write, eventTypes[event.type], event.object, request);
    }
  }
}

function writeObject(write: Write, type: EventType, object: TypedObject, request: WatchRequest): Promise<void> {
  return write({
    type,
    object: encodeObject(object, request.form),
    resourceVersion: object.metadata?.resourceVersion ?? '',
  });
}
