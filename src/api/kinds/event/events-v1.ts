/** events.k8s.io/v1 Event. It serves the same stored objects as core/v1 Event, with some fields renamed. */
import type { StoredForm } from '../../definition.ts';
import type { KubernetesObject } from '../../types.ts';
import { defineKind, fieldAt } from '../define.ts';
import { eventColumns } from './columns.ts';
import { eventsV1Strategy } from './strategy.ts';

const served = { group: 'events.k8s.io', version: 'v1', kind: 'Event', resource: 'events' } as const;

/** Pairs of the events.k8s.io/v1 name and the core/v1 name. All other fields have the same name in both. */
const renamed = [
  ['regarding', 'involvedObject'],
  ['note', 'message'],
  ['reportingController', 'reportingComponent'],
  ['deprecatedSource', 'source'],
  ['deprecatedFirstTimestamp', 'firstTimestamp'],
  ['deprecatedLastTimestamp', 'lastTimestamp'],
  ['deprecatedCount', 'count'],
] as const;
const coreName = new Map<string, string>(renamed);
const newName = new Map<string, string>(renamed.map(([here, core]) => [core, here]));

const stored: StoredForm = {
  group: '',
  version: 'v1',
  kind: 'Event',
  resource: 'events',
  toStored: (object) => rename(object, coreName, 'v1'),
  fromStored: (object) => rename(object, newName, 'events.k8s.io/v1'),
};

/** Fields that core/v1 serializes even when they are empty, and that events.k8s.io/v1 omits in that case. */
const leftOutWhenEmpty = new Set(['reportingComponent', 'reportingInstance']);

function rename(object: KubernetesObject, names: ReadonlyMap<string, string>, apiVersion: string): KubernetesObject {
  const given = Object.entries(object).filter(([field, value]) => value !== '' || !leftOutWhenEmpty.has(field));
  const entries = given.map(([field, value]) => [names.get(field) ?? field, value] as const);
  return { ...Object.fromEntries(entries), apiVersion, kind: 'Event' };
}

const regardingFields = ['kind', 'namespace', 'name', 'uid', 'apiVersion', 'resourceVersion', 'fieldPath'];

export const eventsV1Definition = defineKind({
  ...served,
  namespaced: true,
  shortNames: ['ev'],
  createOnUpdate: true,
  fieldSelectors: {
    ...Object.fromEntries(
      regardingFields.map((field) => [`regarding.${field}`, fieldAt(`involvedObject.${field}`)] as const),
    ),
    reason: fieldAt('reason'),
    reportingController: fieldAt('reportingComponent'),
    type: fieldAt('type'),
  },
  allColumns: eventColumns.map((column) => ({
    ...column,
    cell: (event: KubernetesObject) => column.cell(stored.toStored(event)),
  })),
  strategy: eventsV1Strategy,
  stored,
});
