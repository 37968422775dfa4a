/**
 * Finds the path of the field at the caret in a YAML document. It uses only indentation, because the text may not be
 * valid YAML yet.
 */

export interface Place {
  readonly apiVersion: string;
  readonly kind: string;
  /** The names of the enclosing fields; {@link item} stands for a list item. */
  readonly path: readonly string[];
  /** The part of the field's name that has been typed so far. */
  readonly typed: string;
  /** The fields that already exist at the same level. */
  readonly siblings: ReadonlySet<string>;
}

export const item = '*';

interface Line {
  /** The column of the dash, if the line starts a list item. */
  readonly dash: number | undefined;
  readonly column: number;
  readonly name: string;
  readonly isOpen: boolean;
}

/** Returns undefined unless the caret ends a line that has only indentation, an optional dash and letters. */
export function placeAt(text: string, caret: number): Place | undefined {
  const start = text.lastIndexOf('\n', caret - 1) + 1;
  const current = /^( *)(- +)?([A-Za-z]*)$/.exec(text.slice(start, caret));
  if (!current || !/^[ \t]*(\n|$)/.test(text.slice(caret))) return undefined;
  const [, margin = '', dash = '', typed = ''] = current;
  const document = documentAround(text, start);
  const find = (name: string) => new RegExp(`^${name}: *["']?([\\w./-]+)`, 'm').exec(document)?.[1] ?? '';
  const above = text
    .slice(0, start)
    .split(/^---.*$/m)
    .at(-1)!;
  const below = text.slice(caret).split(/^---.*$/m)[0]!;
  const column = margin.length + dash.length;
  const { path, siblings } = climb(above, column, dash ? margin.length : undefined);
  for (const line of readLines(below)) {
    if (line.column < column || line.dash !== undefined) break;
    if (line.column === column) siblings.add(line.name);
  }
  return { apiVersion: find('apiVersion'), kind: find('kind'), path, typed, siblings };
}

/** Walks up from the line before the caret to the root. `dash` is the column of the dash on the caret's own line. */
function climb(above: string, own: number, dash: number | undefined): { path: string[]; siblings: Set<string> } {
  const siblings = new Set<string>();
  const path: string[] = dash === undefined ? [] : [item];
  let column = dash ?? own;
  let isItem = dash !== undefined;
  const enter = (line: Line) => {
    isItem = line.dash !== undefined;
    column = line.dash ?? line.column;
    if (isItem) path.unshift(item);
  };
  for (const line of readLines(above).reverse()) {
    if (isItem) {
      // A list's dashes may be in the same column as its name.
      if (line.column > column || line.dash === column || !line.isOpen) continue;
      path.unshift(line.name);
      enter(line);
    } else if (line.column === column) {
      if (path.length === 0) siblings.add(line.name);
      if (line.dash !== undefined) enter(line);
    } else if (line.column < column && line.isOpen) {
      path.unshift(line.name);
      enter(line);
    }
  }
  return { path, siblings };
}

function readLines(text: string): Line[] {
  return text.split('\n').flatMap((line) => {
    const found = /^( *)(- +)?["']?([^\s:"'#-][^:"']*)["']?:(?: +(.*))?$/.exec(line);
    if (!found) return [];
    const [, margin = '', dash, name = '', value = ''] = found;
    const column = margin.length + (dash?.length ?? 0);
    return [{ dash: dash ? margin.length : undefined, column, name, isOpen: /^(#.*)?$/.test(value) }];
  });
}

function documentAround(text: string, at: number): string {
  const starts = [...text.matchAll(/^---.*$/gm)].map(({ index }) => index);
  return text.slice(
    starts.findLast((start) => start < at) ?? 0,
    starts.find((start) => start >= at),
  );
}
