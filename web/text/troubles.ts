/** The problems of workloads and the recent warning events, one row per object. Pure. */
import type { Glance, UnhealthyPod } from '../api/cluster.ts';
import type { Kind } from '../api/kinds.ts';
import type { Column, Row } from '../api/table.ts';
import { countOf } from './kind-names.ts';
import { type Place, placeKey, workloadsByName } from './workload-names.ts';

export interface Trouble extends Place {
  readonly text: string;
  /** The object's further problems, such as the state of its pods and its latest warning. */
  readonly details: readonly string[];
}

export interface Rows {
  readonly columns: readonly Column[];
  readonly rows: readonly Row[];
}

const maxTroubles = 100;
/** A warning event older than this counts as resolved. */
const warningMs = 10 * 60_000;

export interface Found {
  readonly glance: Glance;
  /** The table of each workload kind, keyed by kind ID. */
  readonly workloads: Readonly<Record<string, Rows>>;
  readonly warnings: Rows;
  /** The kinds that the user may list. */
  readonly kinds: readonly Kind[];
  readonly nowMs: number;
}

type Line = Place & { readonly text: string };

/**
 * Returns one row per object with a problem, up to `maxTroubles`. Pods and ReplicaSets are grouped under their workload
 * where it is known. The first problem found for an object becomes the row's text, and the others become its details.
 */
export function troublesOf({ glance, workloads, warnings, kinds, nowMs }: Found): Trouble[] {
  const { pods = [] } = glance;
  const podLines = pods.map((pod) => podLine(pod, kinds));
  const listed = Object.entries(workloads).flatMap(([kind, { rows }]) =>
    rows.map(({ namespace, name }) => ({ kind, namespace, name })),
  );
  const workloadOf = workloadsByName([...listed, ...podLines]);
  const exact = new Map(pods.map((pod, index) => [placeKey({ ...pod, kind: 'pods' }), podLines[index]!]));
  const latestWarnings = new Map<string, Line>();
  for (const warning of recentWarnings(warnings, kinds, nowMs)) {
    const { kind, namespace, name } = exact.get(placeKey(warning)) ?? workloadOf(warning) ?? warning;
    const line = { kind, namespace, name, text: warning.text };
    latestWarnings.set(placeKey(line), line);
  }
  const lines: Line[] = [
    ...Object.entries(workloads).flatMap(([kind, found]) => unreadyIn(kind, found)),
    ...podLines,
    ...latestWarnings.values(),
  ];
  const troubles = new Map<string, Trouble>();
  for (const line of lines) {
    const known = troubles.get(placeKey(line));
    troubles.set(
      placeKey(line),
      known ? { ...known, details: [...known.details, line.text] } : { ...line, details: [] },
    );
  }
  return [...troubles.values()].slice(0, maxTroubles);
}

function podLine({ namespace, name, text, workload, count = 1 }: UnhealthyPod, kinds: readonly Kind[]): Line {
  if (workload && kinds.some(({ id }) => id === workload.kind))
    return { ...workload, namespace, text: `${countOf(count, 'pod')}: ${text}` };
  return { kind: 'pods', namespace, name, text: count > 1 ? `${text} (and ${countOf(count - 1, 'more pod')})` : text };
}

function unreadyIn(kind: string, { columns, rows }: Rows): Line[] {
  const [readyAt, desiredAt] = ['Ready', 'Desired'].map((wanted) => columns.findIndex(({ name }) => name === wanted));
  return rows.flatMap(({ namespace, name, cells }) => {
    // A DaemonSet has separate Ready and Desired columns. Other workloads have one cell such as `1/3`.
    const [ready, wanted = Number(cells[desiredAt!])] = String(cells[readyAt!]).split('/').map(Number);
    return ready! < wanted ? [{ kind, namespace, name, text: `${ready} of ${countOf(wanted, 'pod')} ready` }] : [];
  });
}

/** Returns the recent warnings about objects whose kind is in `kinds`, oldest first. */
function recentWarnings({ columns, rows }: Rows, kinds: readonly Kind[], nowMs: number): Line[] {
  const placeOf = (wanted: string) => columns.findIndex(({ name }) => name === wanted);
  const [seen, object, message] = ['Last Seen', 'Object', 'Message'].map(placeOf) as [number, number, number];
  const found = rows.flatMap(({ namespace, cells }) => {
    const at = cells[seen];
    if (typeof at !== 'object' || at.sinceMs < nowMs - warningMs) return [];
    const [type, name = ''] = String(cells[object]).split('/');
    const kind = kinds.find((one) => one.kind.toLowerCase() === type);
    if (!kind) return [];
    return [
      {
        kind: kind.id,
        namespace: kind.namespaced ? namespace : '',
        name,
        text: String(cells[message]),
        atMs: at.sinceMs,
      },
    ];
  });
  return found.sort((a, b) => a.atMs - b.atMs);
}
