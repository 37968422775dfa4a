/** The checkbox cells of a list. */
import type { Row } from '../api/table.ts';
import type { RowSelection } from './use-selection.ts';

export function SelectAll({ selection }: { selection: RowSelection }) {
  const hasAny = selection.rows.length > 0;
  return (
    <th class="select" aria-label="Selection">
      <label>
        <input
          type="checkbox"
          aria-label="Select all rows"
          checked={hasAny && selection.isFull}
          indeterminate={hasAny && !selection.isFull}
          onChange={selection.isFull ? selection.clear : selection.selectAll}
        />
      </label>
    </th>
  );
}

interface SelectRowProps {
  readonly row: Row;
  readonly isSelected: boolean;
  readonly onToggle: (isRange: boolean) => void;
}

/** A row's checkbox. It is not a tab stop, because the grid handles the keyboard. */
export function SelectRow({ row, isSelected, onToggle }: SelectRowProps) {
  return (
    <td class="select">
      <label>
        <input
          type="checkbox"
          tabIndex={-1}
          aria-label={`Select ${row.name}`}
          checked={isSelected}
          onClick={(event) => onToggle(event.shiftKey)}
        />
      </label>
    </td>
  );
}
