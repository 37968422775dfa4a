/**
 * Reads YAML as kubectl does. The `yaml` package parses the structure, and `resolve-scalar.ts` interprets the unquoted
 * scalars. Use it for manifests, request bodies, kubeconfigs and any other file that Kubernetes tools also read.
 */
import {
  type Alias,
  type Document,
  isAlias,
  isMap,
  isScalar,
  isSeq,
  type Node,
  parseAllDocuments,
  type Scalar,
} from 'yaml';
import { explainError } from './explain-error.ts';
import { restoreSeparators, withLineFeeds } from './line-separators.ts';
import { resolveScalar } from './resolve-scalar.ts';
import { indentWrapped } from './wrapped-text.ts';

/**
 * The maximum number of characters that aliases may expand to. It stops "billion laughs" attacks; real manifests repeat
 * a few hundred lines.
 */
const maxRepeated = 4_000_000;
/** The maximum total of characters parsed while repairing quoted text that is wrapped without indentation. */
const maxRead = 8_000_000;
/** The size charged per node, in addition to its text. */
const nodeSize = 16;

export interface YamlDocument {
  readonly value: unknown;
  /** The syntax tree, for callers that check for duplicate keys. */
  readonly contents: unknown;
}

/**
 * Parses all documents, skipping those that are empty or null.
 *
 * @throws Error for invalid YAML; a syntax error names its line
 */
export function readDocuments(text: string): YamlDocument[] {
  const documents: YamlDocument[] = [];
  // Converts lone carriage returns to line feeds. They also end a line, but the `yaml` package recognizes a carriage
  // return only before a line feed.
  const lines = text.replace(/\r(?!\n)/g, '\n');
  for (const document of parseWithSeparators(lines) ?? parse(lines).documents) {
    const error = document.errors[0];
    if (error) throw new Error(`yaml: ${explainError(lines) ?? error.message}`, { cause: error });
    const value = new Reader(document as Document).read();
    if (value !== null) documents.push({ value, contents: document.contents });
  }
  return documents;
}

/**
 * Parses the text with Unicode line separators as line breaks. Returns undefined if it has no separators, or if it can
 * be read only with them as ordinary characters.
 */
function parseWithSeparators(text: string): Parsed | undefined {
  const lines = withLineFeeds(text);
  if (lines === text) return undefined;
  const { documents, source } = parse(lines);
  if (documents.some(({ errors }) => errors.length > 0)) return undefined;
  return restoreSeparators(documents as Document[], source, text) ? documents : undefined;
}

/** The returned `source` is the text after repairs, which the documents' ranges refer to. */
function parse(text: string): { documents: Parsed; source: string } {
  let source = text;
  let documents: Parsed;
  let read = 0;
  for (let repaired: string | undefined = text; repaired !== undefined; ) {
    const lines: string = repaired;
    documents = parseAllDocuments(lines, { schema: 'failsafe', uniqueKeys: false, prettyErrors: true });
    source = lines;
    read += lines.length;
    repaired = undefined;
    if (read + lines.length > maxRead) break;
    // Repair one error per document, last document first, so that earlier offsets stay valid.
    for (const { errors } of documents.toReversed())
      for (const error of errors.slice(0, 1)) repaired = indentWrapped(repaired ?? lines, error) ?? repaired;
  }
  return { documents: documents!, source };
}

/**
 * Returns the first document that is neither empty nor null, or null if there is none.
 *
 * @throws Error for invalid YAML; a syntax error names its line
 */
export function readYaml(text: string): unknown {
  return readDocuments(text)[0]?.value ?? null;
}

type Tree = Node | null | undefined;
type Parsed = ReturnType<typeof parseAllDocuments>;

class Reader {
  readonly #contents: Tree;
  /** Maps each alias to the last preceding node with its anchor. */
  readonly #targets = new Map<Alias, Node>();
  /** The alias targets that are currently being expanded. */
  readonly #open = new Set<Node>();
  #repeated = 0;

  constructor(document: Document) {
    this.#contents = document.contents as Tree;
    this.#resolve(this.#contents, new Map());
  }

  read(): unknown {
    return this.#value(this.#contents);
  }

  #resolve(node: Tree, anchors: Map<string, Node>): void {
    if (!node) return;
    if (isAlias(node)) {
      const target = anchors.get(node.source);
      if (!target) throw new Error(`yaml: the alias "*${node.source}" does not refer to an earlier anchor`);
      this.#targets.set(node, target);
      return;
    }
    const { anchor } = node as { anchor?: string };
    if (anchor) anchors.set(anchor, node);
    if (isSeq(node)) for (const item of node.items) this.#resolve(item as Tree, anchors);
    else if (isMap(node)) {
      for (const { key, value } of node.items) {
        this.#resolve(key as Tree, anchors);
        this.#resolve(value as Tree, anchors);
      }
    }
  }

  #value(node: Tree): unknown {
    if (!node) return null;
    if (isAlias(node)) return this.#aliased(node, (target) => this.#value(target));
    if (this.#open.size > 0) this.#count(nodeSize + (isScalar(node) ? String(node.value).length : 0));
    if (isScalar(node)) return readScalar(node);
    if (isSeq(node)) return node.items.map((item) => this.#value(item as Tree));
    if (isMap(node)) {
      const entries = new Map<string, unknown>();
      this.#fill(entries, node);
      return Object.fromEntries(entries);
    }
    throw new Error('yaml: a node is not a scalar, sequence or mapping');
  }

  /** Adds entries in document order: merged keys override the keys above them, and are overridden by those below. */
  #fill(entries: Map<string, unknown>, node: Tree): void {
    if (isAlias(node)) {
      this.#aliased(node, (target) => this.#fill(entries, target));
      return;
    }
    if (!isMap(node)) throw new Error('yaml: map merge requires map or sequence of maps as the value');
    for (const { key, value } of node.items) {
      if (isMerge(key)) this.#merge(entries, value as Tree);
      else entries.set(this.#key(key as Tree), this.#value(value as Tree));
    }
  }

  #merge(entries: Map<string, unknown>, value: Tree): void {
    // In a list of merges, the first has the highest precedence.
    if (isSeq(value)) for (const item of value.items.toReversed()) this.#fill(entries, item as Tree);
    else this.#fill(entries, value);
  }

  #key(node: Tree): string {
    const key = this.#value(node);
    if (key === null || typeof key === 'object')
      throw new Error(`yaml: ${JSON.stringify(key)} cannot be a key: a key must be a string, number or boolean`);
    return String(key);
  }

  #aliased<T>(alias: Alias, read: (target: Node) => T): T {
    const target = this.#targets.get(alias)!;
    if (this.#open.has(target)) throw new Error(`yaml: anchor "${alias.source}" contains itself`);
    this.#open.add(target);
    try {
      return read(target);
    } finally {
      this.#open.delete(target);
    }
  }

  #count(size: number): void {
    this.#repeated += size;
    if (this.#repeated > maxRepeated)
      throw new Error(
        `yaml: document contains excessive aliasing: its aliases expand to more than ${maxRepeated} characters`,
      );
  }
}

function isMerge(key: unknown): boolean {
  return isScalar(key) && key.value === '<<' && (key.type === 'PLAIN' || key.tag === 'tag:yaml.org,2002:merge');
}

const kinds: Readonly<Record<string, (value: unknown) => boolean>> = {
  bool: (value) => typeof value === 'boolean',
  int: (value) => Number.isInteger(value),
  float: (value) => typeof value === 'number',
  null: (value) => value === null,
};

/** @throws Error for a value that JSON cannot represent, or that does not match its tag */
function readScalar({ value, type, tag }: Scalar): unknown {
  // The `yaml` package has already decoded a !!binary scalar.
  if (value instanceof Uint8Array) return new TextDecoder().decode(value);
  const text = String(value ?? '');
  const kind = tag?.replace('tag:yaml.org,2002:', '');
  const isKind = kind === undefined ? undefined : kinds[kind];
  if (!isKind && (type !== 'PLAIN' || kind === 'str')) return text;
  const resolved = resolveScalar(text);
  if (isKind && !isKind(resolved)) throw new Error(`yaml: cannot decode "${text}" as a !!${kind}`);
  if (typeof resolved === 'number' && !Number.isFinite(resolved))
    throw new Error(`yaml: ${text} is not a valid JSON number: quote it if it is a string`);
  return resolved;
}
