/** Shows why a pod or workload is unhealthy, and updates as its pods and warning events change. */
import { useSignal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import type { Target } from '../actions/action.ts';
import { kindById, pathOf } from '../api/kinds.ts';
import type { Source } from '../api/live-table.ts';
import { reach } from '../api/persist.ts';
import { mayList } from '../api/rights.ts';
import type { Metadata } from '../api/table.ts';
import { useOptionalTable } from '../parts/use-live-table.ts';
import { useThrottled } from '../parts/use-throttled.ts';
import { formatRoute } from '../route.ts';
import { countOf } from '../text/kind-names.ts';
import { relatedTo } from '../text/related.ts';
import { type Finding, findProblems } from './find.ts';
import { mayBeUnhealthy, unreadyPods } from './workload.ts';

/** Only a few pods are inspected, because the pods of one workload usually have the same problem. */
const maxInspectedPods = 5;
const refreshMs = 1_000;
/**
 * Events are matched by this many leading characters of the workload's name. The names of its pods and events start
 * with that name, but long names are truncated.
 */
const namePrefixLength = 40;

export function Why(target: Target) {
  return mayBeUnhealthy(target.kind.id, target.object) ? <Problems {...target} /> : null;
}

function Problems(target: Target) {
  const { namespace = '', resourceVersion } = target.object.metadata;
  const pods = useOptionalTable(podSource(target));
  const warnings = useOptionalTable(warningSource(target));
  const unready = pods ? unreadyPods(pods.columns.value, pods.rows) : [];
  const inspected = unready.slice(0, maxInspectedPods);
  const inputs = [resourceVersion, ...[...inspected, ...(warnings?.rows ?? [])].map(({ text }) => text)].join();
  const findings = useSignal<readonly Finding[]>([]);
  useEffect(() => {
    const ending = new AbortController();
    const names = inspected.map(({ name }) => name);
    reach(() => findProblems(target, names, ending.signal), ending.signal).then(
      (found) => (findings.value = found),
      // Ignore the error: the page still shows the conditions and events.
      () => undefined,
    );
    return () => ending.abort();
  }, [useThrottled(inputs, refreshMs)]);

  if (findings.value.length === 0) return null;
  const isPod = target.kind.id === 'pods';
  return (
    <section class="card why" aria-label="Problems">
      <h2>Problems</h2>
      <ul class="conditions">
        {findings.value.map((finding) => (
          <Problem key={finding.text} finding={finding} namespace={namespace} namesPods={!isPod} />
        ))}
      </ul>
      {unready.length > inspected.length && (
        <p class="muted">{countOf(unready.length - inspected.length, 'more pod')} not ready.</p>
      )}
    </section>
  );
}

function Problem({ finding, namespace, namesPods }: { finding: Finding; namespace: string; namesPods: boolean }) {
  const { text, detail, log, pods } = finding;
  const placeOf = (name: string) => ({ page: 'object', kind: 'pods', namespace, name }) as const;
  const options = log && { container: log.container, ...(log.isPrevious && { previous: 'yes' }) };
  return (
    <li class="bad">
      {text}
      {detail && <p class="muted">{detail}</p>}
      <p class="links">
        {options && (
          <a href={formatRoute({ ...placeOf(pods[0]!), tab: 'logs', options })}>
            {log.isPrevious ? 'View logs from before the crash' : 'View logs'}
          </a>
        )}
        {namesPods &&
          pods.map((name) => (
            <a key={name} href={formatRoute(placeOf(name))}>
              {name}
            </a>
          ))}
      </p>
    </li>
  );
}

function podSource({ kind, object }: Target): Source | undefined {
  const { namespace = '', uid } = object.metadata;
  const pods = kindById('pods');
  const related = relatedTo(kind.id, object).find((one) => one.kind === 'pods');
  if (!pods || !related?.labelSelector || !mayList(pods, namespace)) return undefined;
  const accepts = ({ ownerReferences = [] }: Metadata) =>
    !related.owned || ownerReferences.some((one) => one.uid === uid);
  return { path: pathOf(pods, namespace), labelSelector: related.labelSelector, accepts };
}

function warningSource({ object }: Target): Source | undefined {
  const { namespace = '', name } = object.metadata;
  const events = kindById('events');
  if (!events || !mayList(events, namespace)) return undefined;
  const accepts = (event: Metadata) => event.name.startsWith(name.slice(0, namePrefixLength));
  return { path: pathOf(events, namespace), fieldSelector: 'type=Warning', accepts };
}
