/** Converts between the served and stored forms of kinds that are served in several versions but stored in one. */
import type { ResourceDefinition } from '../api/definition.ts';
import { encodeForStorage } from '../api/storage-codec.ts';
import type { KubernetesObject } from '../api/types.ts';
import { readableAll } from './custom-resources/stored-form.ts';
import { decodeShared, type ObjectRecord } from './object-record.ts';
import type { ListedObjects } from './verbs/list.ts';
import type { WatchRecord, WatchStream } from './verbs/watch.ts';

export function toStored(definition: ResourceDefinition, object: KubernetesObject): KubernetesObject {
  return definition.stored ? definition.stored.toStored(object) : object;
}

export function fromStored(definition: ResourceDefinition, object: KubernetesObject): KubernetesObject {
  return definition.stored ? definition.stored.fromStored(object) : object;
}

export function servedRecord(definition: ResourceDefinition | undefined, record: ObjectRecord): ObjectRecord {
  if (!definition?.stored) return record;
  return { ...record, value: encodeForStorage(fromStored(definition, decodeShared(record))) };
}

export async function servedList(listed: ListedObjects): Promise<ListedObjects> {
  const { definition, items } = listed;
  if (definition.custom) return { ...listed, items: await readableAll(definition, items) };
  return definition.stored ? { ...listed, items: items.map((record) => servedRecord(definition, record)) } : listed;
}

export function servedStream(stream: WatchStream): WatchStream {
  const { definition } = stream;
  if (definition.custom) return converted(stream, (batch) => shownBatch(definition, batch));
  if (!definition.stored) return stream;
  const served = (event: WatchRecord): WatchRecord =>
    'record' in event ? { ...event, record: servedRecord(definition, event.record) } : event;
  return converted(stream, (batch) => batch.map(served));
}

/** Converts a batch of custom resource events to the served version, with one conversion call for the whole batch. */
async function shownBatch(
  definition: ResourceDefinition,
  batch: readonly WatchRecord[],
): Promise<readonly WatchRecord[]> {
  const records = batch.flatMap((event) => ('record' in event ? [event.record] : []));
  const shown = (await readableAll(definition, records)).values();
  return batch.map((event) => ('record' in event ? { ...event, record: shown.next().value! } : event));
}

type Batch = readonly WatchRecord[];

function converted(stream: WatchStream, convert: (batch: Batch) => Batch | Promise<Batch>): WatchStream {
  async function* each(batches: AsyncIterable<Batch>): AsyncGenerator<Batch> {
    for await (const batch of batches) yield convert(batch);
  }
  return {
    definition: stream.definition,
    close: () => stream.close(),
    initial: () => each(stream.initial()),
    [Symbol.asyncIterator]: () => each(stream),
  };
}
