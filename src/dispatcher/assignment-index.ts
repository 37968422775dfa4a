/**
 * Indexes the pods bound to each node and, with reference counts, the objects that they need, such as Secrets and
 * ConfigMaps. A node is then sent only the objects that it needs and their changes. No I/O.
 */

import type { Pod } from '../api/generated/types/core-v1.ts';
import { isMirrorPod } from '../api/meta/pod-references.ts';
import { type Item, isProjectionItem, itemOf, parseItem } from './items.ts';
import { referencesOf } from './pod-references.ts';

interface BoundPod {
  readonly node: string;
  readonly references: readonly Item[];
  readonly isMirror: boolean;
}

interface NodeItems {
  readonly pods: Set<Item>;
  /** For each referenced item, the number of the node's pods that need it. */
  readonly references: Map<Item, number>;
}

/** Called when `item` may have been added to, changed in or removed from the node's assignments. */
export type OnTouched = (node: string, item: Item) => void;

export class AssignmentIndex {
  readonly #pods = new Map<Item, BoundPod>();
  readonly #nodes = new Map<string, NodeItems>();
  readonly #nodesByReference = new Map<Item, Set<string>>();
  readonly #trustItems = new Set<Item>();

  /** The `trustanchors` items that at least one bound pod refers to. */
  get trustItems(): ReadonlySet<Item> {
    return this.#trustItems;
  }

  setPod(pod: Pod, onTouched: OnTouched): void {
    const item = itemOf('pods', pod);
    const old = this.#pods.get(item);
    const node = pod.spec?.nodeName;
    if (!node || (old && old.node !== node)) this.removePod(item, onTouched);
    if (!node) return;
    const references = referencesOf(pod);
    this.#pods.set(item, { node, references, isMirror: isMirrorPod(pod) });
    const items = this.#itemsOf(node);
    items.pods.add(item);
    // Add the new references first, so that an item needed by both versions never appears unneeded.
    for (const reference of references) this.#addReference(node, items, reference, onTouched);
    if (old?.node === node)
      for (const reference of old.references) this.#dropReference(node, items, reference, onTouched);
    onTouched(node, item);
  }

  removePod(item: Item, onTouched: OnTouched): void {
    const old = this.#pods.get(item);
    if (!old) return;
    this.#pods.delete(item);
    const items = this.#itemsOf(old.node);
    items.pods.delete(item);
    onTouched(old.node, item);
    for (const reference of old.references) this.#dropReference(old.node, items, reference, onTouched);
    if (items.pods.size === 0) this.#nodes.delete(old.node);
  }

  /** Calls `onTouched` for each node that needs the changed item, such as a Secret or ConfigMap. */
  referenceChanged(item: Item, onTouched: OnTouched): void {
    for (const node of this.#nodesByReference.get(item) ?? []) onTouched(node, item);
  }

  wants(node: string, item: Item): boolean {
    const items = this.#nodes.get(node);
    return items !== undefined && (items.pods.has(item) || items.references.has(item));
  }

  /** Lists references before pods, so that an agent has a pod's dependencies when it receives the pod. */
  itemsOf(node: string): Item[] {
    const items = this.#nodes.get(node);
    return items ? [...items.references.keys(), ...items.pods] : [];
  }

  /** Returns the node's items for which `isProjectionItem` is true, followed by the pods that refer to them. */
  projectionsOf(node: string): Item[] {
    const items = this.#nodes.get(node);
    const projections = [...(items?.references.keys() ?? [])].filter(isProjectionItem);
    if (!items || projections.length === 0) return [];
    return [...projections, ...[...items.pods].filter((pod) => this.#pods.get(pod)?.references.some(isProjectionItem))];
  }

  /**
   * Returns the namespaces of the node's pods. Mirror pods are excluded, because the node itself chooses their
   * namespace.
   */
  namespacesOf(node: string): Set<string> {
    const pods = [...(this.#nodes.get(node)?.pods ?? [])].filter((item) => !this.#pods.get(item)?.isMirror);
    return new Set(pods.map((item) => parseItem(item).namespace));
  }

  #itemsOf(node: string): NodeItems {
    let items = this.#nodes.get(node);
    if (!items) {
      items = { pods: new Set(), references: new Map() };
      this.#nodes.set(node, items);
    }
    return items;
  }

  #addReference(node: string, items: NodeItems, reference: Item, onTouched: OnTouched): void {
    const count = items.references.get(reference) ?? 0;
    items.references.set(reference, count + 1);
    if (count > 0) return;
    const nodes = this.#nodesByReference.get(reference);
    if (nodes) nodes.add(node);
    else this.#nodesByReference.set(reference, new Set([node]));
    if (reference.startsWith('trustanchors/')) this.#trustItems.add(reference);
    onTouched(node, reference);
  }

  #dropReference(node: string, items: NodeItems, reference: Item, onTouched: OnTouched): void {
    const count = items.references.get(reference)!;
    if (count > 1) {
      items.references.set(reference, count - 1);
      return;
    }
    items.references.delete(reference);
    const nodes = this.#nodesByReference.get(reference)!;
    nodes.delete(node);
    if (nodes.size === 0) {
      this.#nodesByReference.delete(reference);
      this.#trustItems.delete(reference);
    }
    onTouched(node, reference);
  }
}
