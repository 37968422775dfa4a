/**
 * Turns a release into TypeScript that compiles only if today's exports can replace the released ones. Pure.
 *
 * A *probe* is one line that assigns today's export to the released type, and calls it with the released number of
 * arguments. The released sources supply those types, except for the ones that a program takes from the installed
 * version instead of building them: classes, unions of string literals, and the types in {@link InstalledTypes}. These
 * are replaced by today's type, and a probe of their own compares them with the released one.
 *
 * The patterns rely on the formatter: top-level declarations start in column 0, and class members in column 2.
 */
import { join } from 'node:path';
import { exportsOf, type Modules, publicPaths } from '../check-released-exports.ts';

export interface InstalledTypes {
  /** Types whose values only Trimast builds, as `path#Name`. They may gain members, but lose none. */
  readonly provided: readonly string[];
  /** Unions, and objects with a union in a field, that may gain alternatives, but lose none. */
  readonly open: readonly string[];
}

export interface Probe {
  /** `path#name` or `path#Class.member`. */
  readonly subject: string;
  readonly code: string;
}

export interface ProbedRelease {
  /** The released sources, rewritten. */
  readonly modules: Modules;
  /** The lines of a module that lies next to their `src`. */
  readonly probes: readonly Probe[];
}

/** `buf breaking` covers the protobuf code, and the Kubernetes types follow upstream. */
const generated = /^src\/(gen|api\/generated)\//;
const typeDeclaration = /^export ((?:abstract )?class|interface|type) (\w+)(?=(.*\n.*))/gm;
const links = /^(import|export (const )?[{*])[^;]*;/gm;
const literalUnion = /^ =\s+(\| )?(['`]|\(typeof \w+\)\[number\])/;
const member = /^ {2}((?:(?:static|override|abstract|readonly|async|get) )*)\*?(\w+)(<|\(|[?!]?:| =)/gm;

const helpers = [
  // The value of a constant is not part of its signature.
  'type Widened<T> = T extends string ? string : T extends number ? number : T extends boolean ? boolean',
  ': T extends readonly string[] ? readonly string[] : T;',
  'type WidenedFields<T> = { [K in keyof T]: Widened<T[K]> };',
  // No caller reads a result that was void, so a function may start to return one.
  'type WithAnyResult<T> = [T] extends [(...args: infer A) => Promise<void>] ? (...args: A) => Promise<unknown> : T;',
  // The compiler accepts a narrowed parameter in a method, but not in a function.
  'type AsFunction<T> = T extends (...args: infer A) => infer R ? (...args: A) => R : T;',
  // A function that lost its last parameter stays assignable, but ignores an argument of its callers.
  'type Blank<A> = { [K in keyof A]-?: never };',
  'type Blanks<T> = [T] extends [(...args: infer A) => unknown] ? Blank<A> : [];',
  'type Callee<Old, New> = [Old] extends [(...args: never) => unknown] ? New : () => void;',
].join(' ');

const assignable = (from: string, to: string) => `{ const _: ${to} = null! as ${from}; }`;

/** `hasSameHead` says that the declaration's text is unchanged. Only the types that it names can then differ. */
function valueProbe(old: string, now: string, hasSameHead: boolean, target: string): string {
  if (hasSameHead) return assignable(now, target);
  const call = `void (null! as Callee<${old}, ${now}>)(...(null! as Blanks<${old}>));`;
  return `${assignable(now, `WithAnyResult<${target}>`)} ${call}`;
}

/** Returns the declaration at `at`, up to the end of the first line that opens its body or ends it. */
function headOf(text: string, at: number): string {
  const rest = text.slice(at);
  const end = rest.startsWith('export const') ? /(?<==>.*|= [{[]|;)\n/ : /(?<=\)(: .*)? \{|;)\n/;
  return rest.slice(0, rest.search(end) + 1);
}

/** `currentRoot` is the absolute path of the directory that holds the `current` modules. */
export function probeRelease(
  released: Modules,
  current: Modules,
  currentRoot: string,
  installed: InstalledTypes,
): ProbedRelease {
  const modules = new Map(released);
  const probes: Probe[] = [{ subject: 'the helper types', code: helpers }];
  // Missing modules and exports are reported by check-released-exports.ts.
  const paths = publicPaths(released).filter((path) => path.endsWith('.ts') && current.has(path));
  for (const [index, path] of paths.entries()) {
    const today = JSON.stringify(join(currentRoot, path));
    if (generated.test(path)) {
      modules.set(path, `export * from ${today};`);
      continue;
    }
    const [old, now] = [`old${index}`, `now${index}`];
    // Each probe is a function. As statements of one block, they would take quadratic time in control flow analysis.
    const add = (name: string, code: string) => probes.push({ subject: `${path}#${name}`, code: `() => { ${code} };` });
    probes.push({ subject: path, code: `import * as ${old} from './${path}'; import * as ${now} from ${today};` });

    const kept = new Set(exportsOf(path, current));
    const values = new Set(exportsOf(path, released).filter((name) => kept.has(name)));
    const [text, currentText] = [released.get(path)!, current.get(path)!];
    const rewritten = text.replace(typeDeclaration, (whole, kind: string, name: string, rest: string, at: number) => {
      const [oldName, nowName] = [`${old}.${name}$`, `${now}.${name}`];
      const key = `${path}#${name}`;
      if (kind.endsWith('class')) {
        if (!values.delete(name)) return whole;
        for (const [part, code] of memberProbes(text.slice(at), currentText, oldName, nowName))
          add(`${name}.${part}`, code);
      } else if (installed.provided.includes(key))
        add(name, assignable(withArguments(nowName, rest), withArguments(oldName, rest)));
      else if (isKeptUnion(name, rest, currentText)) add(name, assignable(oldName, nowName));
      else if (installed.open.includes(key))
        add(name, `${assignable(oldName, nowName)} ${assignable(`keyof ${oldName}`, `keyof ${nowName}`)}`);
      else return whole;
      return `import { ${name} } from ${today}; export { ${name} }; export ${kind} ${name}$`;
    });
    modules.set(path, rewritten.replaceAll('): this {', '): object {'));
    const hasSameLinks = `${text.match(links)}` === `${currentText.match(links)}`;
    for (const name of values) {
      const at = text.search(new RegExp(`^(export )?(async )?(function\\*?|const|\\* as) ${name}\\b`, 'm'));
      // A namespace, and what is re-exported from the same place as in the release, are probed in their own module.
      if (at >= 0 ? text.startsWith('export *', at) : hasSameLinks) continue;
      const head = at >= 0 ? headOf(text, at) : '';
      const [oldType, nowType] = [`typeof ${old}.${name}`, `typeof ${now}.${name}`];
      add(name, valueProbe(oldType, nowType, at >= 0 && currentText.includes(head), withoutLiterals(oldType, head)));
    }
  }
  return { modules, probes: [...probes, ...entryPointProbes(released, current, currentRoot)] };
}

/** Probes the values that a `.d.mts` file declares for its JavaScript module, such as `trimast/client`. */
function entryPointProbes(released: Modules, current: Modules, currentRoot: string): Probe[] {
  const paths = publicPaths(released).filter((path) => path.endsWith('.d.mts') && current.has(path));
  return paths.flatMap((path, index) => {
    const [old, now, module] = [`oldEntry${index}`, `nowEntry${index}`, path.replace(/\.d\.mts$/, '.mjs')];
    const today = JSON.stringify(join(currentRoot, module));
    const kept = exportsOf(path, current);
    const probes = exportsOf(path, released)
      .filter((name) => kept.includes(name))
      .map((name) => {
        const [oldType, nowType] = [`typeof ${old}.${name}`, `typeof ${now}.${name}`];
        return { subject: `${path}#${name}`, code: `() => { ${valueProbe(oldType, nowType, false, oldType)} };` };
      });
    const code = `import type * as ${old} from './${module}'; import type * as ${now} from ${today};`;
    return [{ subject: path, code }, ...probes];
  });
}

/** `rest` is the declaration after the type's name. */
function withArguments(type: string, rest: string): string {
  const parameters = /^<([^>]*)>/.exec(rest)?.[1]?.split(',');
  return parameters ? `${type}<${parameters.map(() => 'any')}>` : type;
}

/** The literals that the compiler infers for a result, or for the fields of a constant, are values and may change. */
function withoutLiterals(type: string, head: string): string {
  if (/^export function \w+\(.*\) \{\n$/s.test(head))
    return `(...args: Parameters<${type}>) => Widened<ReturnType<${type}>>`;
  return /^export const \w+ = \{\n$/.test(head) ? `WidenedFields<${type}>` : `Widened<${type}>`;
}

function isKeptUnion(name: string, rest: string, currentText: string): boolean {
  return literalUnion.test(rest) && currentText.includes(`export type ${name} =`);
}

/** Returns a probe for the constructor and for each public member of the class that `text` starts with. */
function memberProbes(text: string, currentText: string, old: string, now: string): Map<string, string> {
  const body = text.slice(0, text.search(/^\}|^export .*\{\}$/m));
  const probes = new Map<string, string>();
  for (const { 1: modifiers, 2: name, 3: opening, index } of body.matchAll(member)) {
    const owner = modifiers!.includes('static') ? '' : '.prototype';
    const [oldType, nowType] = [`typeof ${old}${owner}.${name}`, `typeof ${now}${owner}.${name}`];
    const target = opening === '(' ? `AsFunction<${oldType}>` : `Widened<${oldType}>`;
    probes.set(name!, valueProbe(oldType, nowType, currentText.includes(headOf(body, index)), target));
  }
  if (/^ {2}(private|protected) constructor/m.test(body)) return probes;
  const construct = `abstract new (...args: ConstructorParameters<typeof ${old}>) => unknown`;
  return probes.set('constructor', assignable(`typeof ${now}`, construct));
}
