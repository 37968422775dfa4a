import { type Kind, pathOf } from '../api/kinds.ts';
import type { Metadata } from '../api/table.ts';
import { useTableUsage } from '../pod/use-usage.ts';
import { Rows } from './rows.tsx';
import { TableState } from './table-state.tsx';
import { useLiveTable } from './use-live-table.ts';

interface RelatedProps {
  readonly title: string;
  readonly kind: Kind;
  readonly namespace: string;
  readonly labelSelector?: string | undefined;
  readonly fieldSelector?: string | undefined;
  /** If set, only objects owned by this UID are listed. */
  readonly owner?: string | undefined;
  readonly sort?: string;
}

/** A list of related objects, embedded in an object's page. */
export function RelatedTable({
  title,
  kind,
  namespace,
  labelSelector = '',
  fieldSelector = '',
  owner,
  sort = '',
}: RelatedProps) {
  const isOwned = ({ ownerReferences = [] }: Metadata) => ownerReferences.some(({ uid }) => uid === owner);
  const path = pathOf(kind, namespace);
  const table = useLiveTable({ path, labelSelector, fieldSelector, ...(owner !== undefined && { accepts: isOwned }) });
  const usage = useTableUsage(table, kind.id === 'pods' ? { namespace, labelSelector, fieldSelector } : undefined);
  return (
    <section class="card related">
      <div class="toolbar">
        <h2>{title}</h2>
        <TableState table={table} isQuiet />
      </div>
      <Rows
        label={title}
        table={table}
        kind={kind}
        withNamespace={kind.namespaced && namespace === ''}
        sort={sort}
        usage={usage}
        empty="None."
      />
    </section>
  );
}
