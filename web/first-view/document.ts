/**
 * The minimal DOM that Preact needs to render without a browser. It serializes to markup in which all text is escaped.
 */

const textNode = 3;
/** Elements without content or an end tag. */
const voidElements = new Set(['br', 'hr', 'img', 'input']);

class Leaf {
  parentNode: Branch | null = null;

  get nextSibling(): Leaf | null {
    const siblings = this.parentNode?.childNodes ?? [];
    // Check first whether this is the last child. That is the common case, because pages are built in order.
    return siblings.at(-1) === this ? null : (siblings[siblings.indexOf(this) + 1] ?? null);
  }

  remove(): void {
    const siblings = this.parentNode?.childNodes ?? [];
    siblings.splice(siblings.indexOf(this), 1);
    this.parentNode = null;
  }
}

export class Text extends Leaf {
  readonly nodeType = textNode;
  data: string;

  constructor(data: string) {
    super();
    this.data = data;
  }

  override toString(): string {
    return escapeText(this.data);
  }
}

export class Branch extends Leaf {
  readonly nodeType = 1;
  readonly localName: string;
  readonly namespaceURI: string;
  readonly childNodes: Leaf[] = [];
  readonly #attributes = new Map<string, string>();

  constructor(namespace: string, name: string) {
    super();
    this.namespaceURI = namespace;
    this.localName = name;
  }

  /** Preact creates new nodes through this document. */
  get ownerDocument() {
    return ownerDocument;
  }

  get firstChild(): Leaf | null {
    return this.childNodes[0] ?? null;
  }

  insertBefore(node: Leaf, next: Leaf | null): void {
    if (node.parentNode) node.remove();
    const at = next ? this.childNodes.indexOf(next) : this.childNodes.length;
    this.childNodes.splice(at, 0, node);
    node.parentNode = this;
  }

  setAttribute(name: string, value: unknown): void {
    this.#attributes.set(name, String(value));
  }

  removeAttribute(name: string): void {
    this.#attributes.delete(name);
  }

  addEventListener(): void {}

  removeEventListener(): void {}

  override toString(): string {
    const attributes = [...this.#attributes].map(([name, value]) => ` ${name}="${escapeText(value)}"`).join('');
    const start = `<${this.localName}${attributes}>`;
    return voidElements.has(this.localName) ? start : `${start}${this.childNodes.join('')}</${this.localName}>`;
  }
}

const ownerDocument = {
  createTextNode: (data: unknown) => new Text(String(data)),
  createElementNS: (namespace: string | undefined, name: string) => new Branch(namespace ?? '', name),
};

const entities: Readonly<Record<string, string>> = { '&': '&amp;', '<': '&lt;', '>': '&gt;', '"': '&quot;' };
const escapeText = (text: string) => text.replace(/[&<>"]/g, (character) => entities[character]!);
