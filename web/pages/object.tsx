/** The page of one object: details, conditions, related objects, events, actions and tabs. */
import { useSignal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import { getJson } from '../api/call.ts';
import { type Kind, kindById, kindByName, pathOf } from '../api/kinds.ts';
import type { LiveTable } from '../api/live-table.ts';
import { isOlder, type KubernetesObject } from '../api/object.ts';
import { persist } from '../api/persist.ts';
import { mayList } from '../api/rights.ts';
import { ActionBar } from '../parts/action-bar.tsx';
import { Lazy } from '../parts/lazy.tsx';
import { RelatedTable } from '../parts/related-table.tsx';
import { RestoreButton } from '../parts/restore-button.tsx';
import { TabBar, TabContent } from '../parts/tab-bar.tsx';
import { TableState } from '../parts/table-state.tsx';
import { useLiveTable } from '../parts/use-live-table.ts';
import { formatRoute, listOf, type ObjectRoute } from '../route.ts';
import { tabs } from '../tabs/all.ts';
import { describeCondition } from '../text/conditions.ts';
import { plural } from '../text/kind-names.ts';
import { cellText } from '../text/now.ts';
import { relatedTo } from '../text/related.ts';
import { toneOf } from '../text/tone.ts';

const withEntries = new Set(['configmaps', 'secrets']);
/** Pods and the built-in workloads whose pages explain why pods are not ready. */
const withWhy = new Set([
  'pods',
  'jobs.batch',
  ...['deployments', 'statefulsets', 'replicasets', 'daemonsets'].map((one) => `${one}.apps`),
]);
const withRules = new Set([
  ...['ingresses', 'networkpolicies'].map((one) => `${one}.networking.k8s.io`),
  ...['roles', 'clusterroles', 'rolebindings', 'clusterrolebindings'].map((one) => `${one}.rbac.authorization.k8s.io`),
]);
const loadContainers = async () => (await import('../pod/containers-card.tsx')).ContainersCard;
const loadClaimBackup = async () => (await import('../backups/claim-backup.tsx')).ClaimBackup;
const loadRules = async () => (await import('../rules/rules.tsx')).Rules;
const loadWhy = async () => (await import('../why/why.tsx')).Why;
const loadDeletedPod = async () => (await import('../logs/deleted-pod.tsx')).DeletedPod;
const loadEntries = async () => (await import('../parts/entries.tsx')).Entries;

interface ObjectProps {
  readonly kind: Kind;
  readonly route: ObjectRoute;
}

export function ObjectPage({ kind, route }: ObjectProps) {
  const { namespace, name, tab } = route;
  const table = useLiveTable({ path: pathOf(kind, namespace), fieldSelector: `metadata.name=${name}` });
  const object = useSignal<KubernetesObject | undefined>(undefined);
  const problem = useSignal('');
  const isGone = object.value !== undefined && table.state.value === 'live' && table.rows.length === 0;
  const changes = table.changes.value;
  // Whether the list's first page has arrived or was rejected. If the user may not list the kind, the object is fetched
  // once, without live updates.
  const isListed = table.state.value !== 'loading';
  useEffect(() => {
    if (!isListed) return;
    persist(() => getJson<KubernetesObject>(pathOf(kind, namespace, name))).then(
      (found) => {
        if (!isOlder(found, object.value)) object.value = found;
        problem.value = '';
      },
      (error: Error) => {
        problem.value = error.message;
      },
    );
  }, [changes, isListed]);

  return (
    <article class="object">
      <nav aria-label="Breadcrumb" class="muted">
        <a href={formatRoute(listOf(kind.id, namespace))}>{plural(kind.kind)}</a>
        {namespace && ` in ${namespace}`}
      </nav>
      <div class="toolbar">
        <h1>{name}</h1>
        {isGone ? <p class="state bad">Deleted. Showing the last known state.</p> : <TableState table={table} />}
      </div>
      {object.value ? (
        <>
          {isGone ? (
            <fieldset class="actions" aria-label="Actions">
              <RestoreButton text="Restore" kind={kind} namespace={namespace} object={object.value} />
            </fieldset>
          ) : (
            // The key resets the action bar, so that an open dialog does not carry over to a recreated object.
            <ActionBar key={object.value.metadata.uid} kind={kind} object={object.value} />
          )}
          <TabBar route={route} offered={tabs.filter((one) => one.isOffered({ kind, object: object.value! }))} />
          {tab ? (
            <TabContent key={tab} id={tab} kind={kind} object={object.value} changes={changes} />
          ) : (
            <Details kind={kind} object={object.value} table={table} />
          )}
        </>
      ) : (
        <>
          <p class="empty">{problem}</p>
          {kind.id === 'pods' && problem.value && <Lazy load={loadDeletedPod} props={{ namespace, name }} />}
        </>
      )}
    </article>
  );
}

interface DetailsProps {
  readonly kind: Kind;
  readonly object: KubernetesObject;
  readonly table: LiveTable;
}

function Details({ kind, object, table }: DetailsProps) {
  const { name, namespace = '', uid = '' } = object.metadata;
  const about = `involvedObject.name=${name},involvedObject.kind=${kind.kind}`;
  const related = relatedTo(kind.id, object).flatMap((one) => {
    const relatedKind = kindById(one.kind);
    return relatedKind && mayList(relatedKind, namespace) ? [{ ...one, kind: relatedKind }] : [];
  });
  const events = kindById('events');
  const containers = <Lazy load={loadContainers} props={{ kind, object }} />;
  return (
    <>
      {withWhy.has(kind.id) && <Lazy load={loadWhy} props={{ kind, object }} />}
      <div class="cards">
        <Facts table={table} object={object} />
        <Conditions kind={kind} object={object} />
      </div>
      {kind.id === 'pods' && containers}
      {kind.id === 'persistentvolumeclaims' && <Lazy load={loadClaimBackup} props={{ kind, object }} />}
      {withRules.has(kind.id) && <Lazy load={loadRules} props={{ kind, object }} />}
      {withEntries.has(kind.id) && <Lazy load={loadEntries} props={{ kind, object }} />}
      {related.map((one) => (
        <RelatedTable
          key={one.kind.id}
          title={plural(one.kind.kind)}
          kind={one.kind}
          namespace={namespace}
          labelSelector={one.labelSelector}
          fieldSelector={one.fieldSelector}
          owner={one.owned ? uid : undefined}
        />
      ))}
      {kind.id !== 'pods' && (withWhy.has(kind.id) || kind.id === 'cronjobs.batch') && containers}
      {events && mayList(events, namespace) && (
        <RelatedTable title="Events" kind={events} namespace={namespace} fieldSelector={about} sort="Last Seen" />
      )}
    </>
  );
}

/**
 * Shows the object's owners and labels, and the columns of the server's table, including the wide ones, so that every
 * kind has details.
 */
function Facts({ table, object }: Pick<DetailsProps, 'table' | 'object'>) {
  const { labels = {}, ownerReferences = [], namespace = '' } = object.metadata;
  const [row] = table.rows;
  const facts = table.columns.value
    .map((column, index) => ({
      ...column,
      text: cellText(row?.cells[index]),
      tone: toneOf(column.name, row?.cells[index]),
    }))
    .filter(({ name, text }) => name !== 'Name' && text !== '' && text !== '<none>');
  return (
    <section class="card">
      <h2>Details</h2>
      <dl class="facts">
        {facts.map(({ name, text, tone, description }) => (
          <div key={name} title={description}>
            <dt>{name}</dt>
            <dd class={tone}>{text}</dd>
          </div>
        ))}
        {ownerReferences.map((owner) => {
          const kind = kindByName(owner.apiVersion, owner.kind);
          const to = kind && {
            page: 'object' as const,
            kind: kind.id,
            namespace: kind.namespaced ? namespace : '',
            name: owner.name,
          };
          return (
            <div key={owner.uid}>
              <dt>Owner</dt>
              <dd>
                {owner.kind} {to ? <a href={formatRoute(to)}>{owner.name}</a> : owner.name}
              </dd>
            </div>
          );
        })}
      </dl>
      {Object.keys(labels).length > 0 && (
        <ul class="labels" aria-label="Labels">
          {Object.entries(labels).map(([key, value]) => (
            <li key={key}>
              {key}: {value}
            </li>
          ))}
        </ul>
      )}
    </section>
  );
}

function Conditions({ kind, object }: Pick<DetailsProps, 'kind' | 'object'>) {
  const conditions = object.status?.conditions ?? [];
  if (conditions.length === 0) return null;
  const described = conditions.map((condition) => ({
    ...describeCondition(kind.kind, condition),
    type: condition.type,
  }));
  return (
    <section class="card">
      <h2>Conditions</h2>
      <ul class="conditions">
        {described
          .sort((a, b) => Number(a.isGood) - Number(b.isGood))
          .map(({ type, text, isGood, detail }) => (
            <li key={type} class={isGood ? 'good' : 'bad'}>
              {text}
              {!isGood && detail && <p class="muted">{detail}</p>}
            </li>
          ))}
      </ul>
    </section>
  );
}
