import { useSignal } from '@preact/signals';
import { useEffect, useRef } from 'preact/hooks';
import { type Kind, pathOf } from '../api/kinds.ts';
import { may } from '../api/rights.ts';
import { bulkActionsOf, verbOf } from '../bulk/bulk-actions.ts';
import { DeletedLogsButton } from '../parts/deleted-logs-button.tsx';
import { RestoreButton } from '../parts/restore-button.tsx';
import { Rows } from '../parts/rows.tsx';
import { TableState } from '../parts/table-state.tsx';
import { useLiveTable } from '../parts/use-live-table.ts';
import { isTooLargeForUsage, maxPodsWithUsage, useTableUsage } from '../pod/use-usage.ts';
import { go, type ListRoute } from '../route.ts';
import { countOf, plural } from '../text/kind-names.ts';

/** The kinds whose lists have no restore button. Users rarely restore such objects, and their watch history is long. */
const kindsWithoutRestore = new Set([
  'pods',
  'events',
  'nodes',
  'endpoints',
  'endpointslices.discovery.k8s.io',
  'leases.coordination.k8s.io',
]);

/** Lists the objects of a kind, in one namespace or in all. The filters and the sort order are stored in the URL. */
export function ListPage({ kind, route }: { kind: Kind; route: ListRoute }) {
  const { find, labels, sort } = route;
  const namespace = kind.namespaced ? route.namespace : '';
  const table = useLiveTable({ path: pathOf(kind, namespace), labelSelector: labels });
  const isPods = kind.id === 'pods';
  const usage = useTableUsage(table, isPods ? { namespace, labelSelector: labels } : undefined);
  const findInput = useRef<HTMLInputElement>(null);
  const title = plural(kind.kind);

  useEffect(() => {
    const onKey = (event: KeyboardEvent) => {
      if (event.key !== '/' || (event.target as Element).matches('input, select, textarea')) return;
      event.preventDefault();
      findInput.current?.focus();
    };
    addEventListener('keydown', onKey);
    return () => removeEventListener('keydown', onKey);
  }, []);

  return (
    <section class="list">
      <div class="toolbar">
        <h1>{title}</h1>
        <TableState table={table} />
        <input
          ref={findInput}
          type="search"
          aria-label="Find in this list"
          aria-keyshortcuts="/"
          placeholder="Find  /"
          value={find}
          onInput={(event) => go({ ...route, find: event.currentTarget.value }, true)}
        />
        <LabelFilter labels={labels} onChange={(next) => go({ ...route, labels: next }, true)} />
        {!kindsWithoutRestore.has(kind.id) && <RestoreButton text="Deleted…" kind={kind} namespace={namespace} />}
        {isPods && <DeletedLogsButton key={namespace} pods={kind} namespace={namespace} />}
      </div>
      <Rows
        key={namespace}
        label={title}
        table={table}
        kind={kind}
        withNamespace={kind.namespaced && namespace === ''}
        find={find}
        sort={sort || (kind.kind === 'Event' ? 'Last Seen' : '')}
        onSort={(next) => go({ ...route, sort: next }, true)}
        usage={usage}
        actions={bulkActionsOf(kind).filter((action) => may(verbOf(action), kind, { namespace }))}
        empty={find || labels ? 'Nothing matches the filters.' : `No ${title} found.`}
      />
      {isPods && isTooLargeForUsage(table) && (
        <p class="muted">
          To see CPU and memory usage, narrow the list to {countOf(maxPodsWithUsage, 'pod')} by namespace or labels.
        </p>
      )}
    </section>
  );
}

/**
 * The server evaluates the label selector, so it is sent only when complete: on Enter, or when the field loses focus.
 */
function LabelFilter({ labels, onChange }: { labels: string; onChange: (labels: string) => void }) {
  const text = useSignal(labels);
  useEffect(() => {
    text.value = labels;
  }, [labels]);
  return (
    <input
      type="search"
      aria-label="Label selector"
      placeholder="Labels: app=web,tier!=db"
      value={text}
      onInput={(event) => {
        text.value = event.currentTarget.value;
      }}
      onChange={() => onChange(text.value.trim())}
    />
  );
}
