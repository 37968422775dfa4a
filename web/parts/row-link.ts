import { type Kind, kinds } from '../api/kinds.ts';
import type { Column, Row } from '../api/table.ts';
import { formatRoute } from '../route.ts';

export interface RowLink {
  /** Index of the column that is the link. */
  readonly column: number;
  readonly hrefOf: (row: Row) => string;
}

/**
 * A row links to its object. An event's row links to the object that the event is about, if that object's kind is
 * known.
 */
export function rowLink(kind: Kind, columns: readonly Column[]): RowLink {
  const own = ({ namespace, name }: Row) => formatRoute({ page: 'object', kind: kind.id, namespace, name });
  const about = kind.kind === 'Event' ? columns.findIndex(({ name }) => name === 'Object') : -1;
  if (about < 0) return { column: 0, hrefOf: own };
  const hrefOf = (row: Row) => {
    const [type, name = ''] = String(row.cells[about]).split('/');
    const target = kinds.value.find((one) => one.kind.toLowerCase() === type);
    if (!target) return own(row);
    return formatRoute({ page: 'object', kind: target.id, namespace: target.namespaced ? row.namespace : '', name });
  };
  return { column: about, hrefOf };
}
