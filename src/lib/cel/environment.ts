/** The variables, functions and types available to an expression. */
import { listLibrary } from './functions/lists.ts';
import { optionalLibrary } from './functions/optional.ts';
import { standardOverloads } from './functions/standard.ts';
import { stringLibrary } from './functions/strings.ts';
import type { Library, Overload } from './overload.ts';
import type { CelType, StructType } from './types.ts';

export interface CelEnvironment {
  /** The types of the variables; `dyn` if a type is known only at run time. */
  readonly variables: Readonly<Record<string, CelType>>;
  /** Additional libraries. The standard, optional, string, list and set functions are always available. */
  readonly libraries?: readonly Library[] | undefined;
  /** Looks up a type that an expression may construct with `Object{…}`. */
  readonly structs?: ((name: string) => StructType | undefined) | undefined;
  /** Enables the macro `cel.bind(name, value, expression)`. */
  readonly hasBind?: boolean | undefined;
}

export type FunctionTable = ReadonlyMap<string, readonly Overload[]>;

const commonLibraries: readonly Library[] = [
  { overloads: standardOverloads },
  optionalLibrary,
  stringLibrary,
  listLibrary,
];
const tables = new WeakMap<readonly Library[], FunctionTable>();
const noLibraries: readonly Library[] = [];

/** Returns all overloads by function name. The table is cached by the identity of the `libraries` array. */
export function functionTable(libraries: readonly Library[] = noLibraries): FunctionTable {
  const known = tables.get(libraries);
  if (known) return known;
  const table = new Map<string, Overload[]>();
  for (const { overloads } of [...commonLibraries, ...libraries]) {
    for (const overload of overloads) {
      const list = table.get(overload.name);
      if (list) list.push(overload);
      else table.set(overload.name, [overload]);
    }
  }
  tables.set(libraries, table);
  return table;
}
