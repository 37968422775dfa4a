/**
 * Templates for names that depend on an event's source, such as `kube.{namespace}.{pod}`. The placeholders are `kind`,
 * `node`, `namespace`, `pod`, `container`, `tag`, `file`, `labels.NAME` and `annotations.NAME`. A missing value is
 * replaced by the source's kind, such as `container` or `journal`. Pure.
 */
import type { LogSource } from '../../record.ts';

const plain = ['kind', 'node', 'namespace', 'pod', 'container', 'tag', 'file'] as const;
const placeholder = /\{([^{}]*)\}/g;

/** Returns an error message if the template has an unknown placeholder. */
export function templateProblem(text: string): string | undefined {
  const unknown = [...text.matchAll(placeholder)].find(([, name = '']) => !isKnown(name));
  if (!unknown) return undefined;
  const known = plain.map((name) => `{${name}}`).join(', ');
  return `has the unknown placeholder ${unknown[0]}; the known placeholders are ${known}, {labels.NAME} and {annotations.NAME}`;
}

/** Expands a template, and caches the result per source. */
export class SourceTemplate {
  readonly #text: string;
  readonly #names = new WeakMap<LogSource, string>();
  readonly #finish: (name: string) => string;

  /** `finish` converts the expansion into a name that the receiver accepts. */
  constructor(text: string, finish: (name: string) => string = (name) => name) {
    this.#text = text;
    this.#finish = finish;
  }

  of(source: LogSource): string {
    let name = this.#names.get(source);
    if (name === undefined) {
      name = this.#finish(this.#text.replace(placeholder, (_, part: string) => partOf(source, part) || source.kind));
      this.#names.set(source, name);
    }
    return name;
  }
}

function isKnown(name: string): boolean {
  return (plain as readonly string[]).includes(name) || /^(labels|annotations)\../.test(name);
}

function partOf(source: LogSource, name: string): string | undefined {
  if (name.startsWith('labels.')) return source.labels[name.slice('labels.'.length)];
  if (name.startsWith('annotations.')) return source.annotations[name.slice('annotations.'.length)];
  return source[name as (typeof plain)[number]];
}
