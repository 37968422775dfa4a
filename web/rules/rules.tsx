import type { Target } from '../actions/action.ts';
import { formatRoute } from '../route.ts';
import { type Link, type RuleTable, ruleTablesOf } from './rule-tables.ts';

export function Rules({ kind, object }: Target) {
  return (
    <>
      {ruleTablesOf(kind.id, object).map((table) => (
        <Table key={table.title} {...table} />
      ))}
    </>
  );
}

function Table({ title, note, columns, rows, empty }: RuleTable) {
  return (
    <section class="card rules">
      <h2>{title}</h2>
      {note && <p class="muted">{note}</p>}
      {rows.length === 0 ? (
        <p class="muted">{empty}</p>
      ) : (
        <table class="plain-table" aria-label={title}>
          <thead>
            <tr>
              {columns.map((name) => (
                <th key={name} scope="col">
                  {name}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {rows.map((cells, row) => (
              <tr key={row}>
                {cells.map((cell, column) => (
                  <td key={columns[column]} data-column={columns[column]}>
                    {typeof cell === 'string' ? cell : <ObjectLink {...cell} />}
                  </td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      )}
    </section>
  );
}

function ObjectLink({ text, ...place }: Link) {
  return <a href={formatRoute({ page: 'object', ...place })}>{text}</a>;
}
