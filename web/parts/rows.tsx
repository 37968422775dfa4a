/**
 * The rows of a live table. Only the rows in and near the viewport are in the DOM, so 100,000 rows scroll smoothly. The
 * up and down arrows, Page Up, Page Down, Home and End move the cursor, and Enter opens its row. In a list with
 * actions, Space, Shift+arrow and Ctrl+A select rows.
 */
import { useSignal } from '@preact/signals';
import { useEffect, useMemo, useRef } from 'preact/hooks';
import type { Kind } from '../api/kinds.ts';
import type { LiveTable } from '../api/live-table.ts';
import type { Column } from '../api/table.ts';
import type { BulkAction } from '../bulk/bulk-actions.ts';
import { SelectAll, SelectRow } from '../bulk/checkboxes.tsx';
import { SelectionBar } from '../bulk/selection-bar.tsx';
import { useSelection } from '../bulk/use-selection.ts';
import { type PodUsage, usageColumns, withUsage } from '../pod/usage.ts';
import { go, parseRoute } from '../route.ts';
import { columnWidths, sampleRows } from '../text/column-widths.ts';
import { cellText } from '../text/now.ts';
import { selectRows } from '../text/select-rows.ts';
import { toneOf } from '../text/tone.ts';
import { isNarrow } from './is-narrow.ts';
import { rowLink } from './row-link.ts';

/** The row heights in pixels, which must match styles/3-rows.css. */
const heights = { wide: 36, narrow: 60, narrowWithUsage: 80 };
/** The number of extra rows rendered above and below the visible ones. */
const spareRows = 8;

export interface RowsProps {
  readonly label: string;
  readonly table: LiveTable;
  readonly kind: Kind;
  readonly withNamespace: boolean;
  readonly find?: string;
  readonly sort?: string;
  /** If absent, the headings cannot be clicked to sort. */
  readonly onSort?: (sort: string) => void;
  readonly empty: string;
  /** Adds the CPU and memory columns to a list of pods. */
  readonly usage?: PodUsage | undefined;
  /** The bulk actions. Rows can be selected only if there is at least one. */
  readonly actions?: readonly BulkAction[];
}

export function Rows(props: RowsProps) {
  const { label, table, kind, withNamespace, find = '', sort = '', onSort, empty, usage, actions = [] } = props;
  const scroller = useRef<HTMLDivElement>(null);
  const top = useSignal(0);
  const height = useSignal(600);
  const marked = useSignal(0);
  const changes = table.changes.value;
  const listed = table.columns.value;
  const hasUsage = usage !== undefined && listed.length > 0;
  const columns = useMemo(() => (hasUsage ? [...listed, ...usageColumns] : listed), [listed, hasUsage]);
  // Memoized, so that scrolling does not filter and sort in every frame.
  const rows = useMemo(
    () => selectRows(usage ? withUsage(table.rows, usage) : table.rows, columns, { find, sort }),
    [table, changes, columns, find, sort, usage],
  );
  const selection = useSelection(rows, changes);
  const isSelectable = actions.length > 0;
  const rowHeight = isNarrow.value ? (hasUsage ? heights.narrowWithUsage : heights.narrow) : heights.wide;
  const headHeight = isNarrow.value ? 0 : heights.wide;
  const link = rowLink(kind, columns);
  const isEmpty = rows.length === 0 && table.state.value !== 'loading';
  const shown = columns.map((column, index) => ({ column, index })).filter(({ column }) => column.priority === 0);
  // The widths are memoized, so that columns do not shift when rows change.
  const widths = useMemo(
    () => columnWidths(columns, table.rows, withNamespace),
    [columns, withNamespace, Math.min(table.rows.length, sampleRows)],
  );

  useEffect(() => {
    const observer = new ResizeObserver(([entry]) => {
      height.value = entry!.contentRect.height;
    });
    observer.observe(scroller.current!);
    return () => observer.disconnect();
  }, []);

  const from = Math.max(0, Math.floor(top.value / rowHeight) - spareRows);
  const until = Math.min(rows.length, Math.ceil((top.value + height.value) / rowHeight) + spareRows);
  const mark = Math.min(marked.value, rows.length - 1);

  function onKeyDown(event: KeyboardEvent): void {
    // Ignore keys that are pressed on a heading or link, because those elements handle their own keys.
    if (event.target !== event.currentTarget) return;
    const page = Math.max(1, Math.floor(height.value / rowHeight) - 1);
    const steps: Record<string, number> = {
      ArrowDown: 1,
      ArrowUp: -1,
      PageDown: page,
      PageUp: -page,
      End: rows.length,
      Home: -rows.length,
    };
    const step = steps[event.key];
    if (step !== undefined) {
      marked.value = Math.max(0, Math.min(rows.length - 1, mark + step));
      if (isSelectable && event.shiftKey) selection.add(mark, marked.value);
      const at = marked.value * rowHeight;
      const view = scroller.current!;
      if (at < view.scrollTop) view.scrollTop = at;
      else view.scrollTop = Math.max(view.scrollTop, at + rowHeight + headHeight - height.value);
    } else if (event.key === 'Enter' && rows[mark]) go(parseRoute(link.hrefOf(rows[mark])));
    else if (!isSelectable) return;
    else if (event.key === ' ') selection.toggle(mark, event.shiftKey);
    else if (event.key.toLowerCase() === 'a' && (event.ctrlKey || event.metaKey)) selection.selectAll();
    else if (event.key === 'Escape') selection.clear();
    else return;
    event.preventDefault();
  }

  const focusGrid = () => scroller.current?.querySelector('table')?.focus({ preventScroll: true });

  function onSelect(index: number, isRange: boolean): void {
    selection.toggle(index, isRange);
    marked.value = index;
    focusGrid();
  }

  const grid = { gridTemplateColumns: widths };
  return (
    <>
      <div
        class={hasUsage ? 'rows with-usage' : 'rows'}
        hidden={isEmpty}
        ref={scroller}
        onScroll={(event) => {
          top.value = event.currentTarget.scrollTop;
        }}
      >
        <table
          // biome-ignore lint/a11y/noNoninteractiveElementToInteractiveRole: a table that the keyboard moves in is a grid
          role="grid"
          aria-label={label}
          aria-rowcount={rows.length + 1}
          aria-multiselectable={isSelectable || undefined}
          tabIndex={0}
          aria-activedescendant={mark >= from && mark < until ? rowId(label, mark) : undefined}
          onKeyDown={onKeyDown}
        >
          <thead>
            <tr aria-rowindex={1} style={grid}>
              {isSelectable && <SelectAll selection={selection} />}
              {withNamespace && <th>Namespace</th>}
              {shown.map(({ column }) => (
                <Heading key={column.name} column={column} sort={sort} onSort={onSort} />
              ))}
            </tr>
          </thead>
          <tbody style={{ height: `${rows.length * rowHeight}px`, paddingTop: `${from * rowHeight}px` }}>
            {rows.slice(from, until).map((row, index) => (
              <tr
                key={row.key}
                id={rowId(label, from + index)}
                class={from + index === mark ? 'marked' : ''}
                aria-rowindex={from + index + 2}
                aria-selected={isSelectable ? selection.has(row) : undefined}
                style={grid}
              >
                {isSelectable && (
                  <SelectRow
                    row={row}
                    isSelected={selection.has(row)}
                    onToggle={(isRange) => onSelect(from + index, isRange)}
                  />
                )}
                {withNamespace && <td class="muted">{row.namespace}</td>}
                {shown.map(({ column, index }) => (
                  <td key={column.name} class={toneOf(column.name, row.cells[index])} data-number={numberName(column)}>
                    {index === link.column ? (
                      <a href={link.hrefOf(row)} tabIndex={-1}>
                        {cellText(row.cells[index])}
                      </a>
                    ) : (
                      cellText(row.cells[index])
                    )}
                  </td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      </div>
      {/* Do not claim that the list is empty if the request failed. */}
      {isEmpty && typeof table.state.value === 'string' && <p class="empty">{empty}</p>}
      {isSelectable && <SelectionBar kind={kind} actions={actions} selection={selection} onLeave={focusGrid} />}
    </>
  );
}

interface HeadingProps {
  readonly column: Column;
  readonly sort: string;
  readonly onSort: ((sort: string) => void) | undefined;
}

function Heading({ column: { name, description }, sort, onSort }: HeadingProps) {
  const order = sort === name ? 'ascending' : sort === `-${name}` ? 'descending' : undefined;
  const next = order === 'ascending' ? `-${name}` : order === 'descending' ? '' : name;
  return (
    <th aria-sort={order} title={description}>
      {onSort ? (
        <button type="button" onClick={() => onSort(next)}>
          {name}
          <span aria-hidden="true">{order === 'ascending' ? ' ↑' : order === 'descending' ? ' ↓' : ''}</span>
        </button>
      ) : (
        name
      )}
    </th>
  );
}

/** Returns the label to show before a number in the narrow layout, which has no headings. */
const numberName = ({ type, name }: Column) => (type === 'integer' || type === 'number' ? name : undefined);
const rowId = (label: string, index: number) => `${label.replace(/\W+/g, '-')}-${index}`;
