/**
 * Records a scheduler's actions in order. Pods and nodes are numbered in order of arrival. Each step is a line of
 * space-separated items: `POD>NODE` (placed), `-POD` (deleted) and `=POD` (the next pod is a copy of this one).
 */
export class Journal {
  readonly lines: string[] = [];
  readonly #nodes: ReadonlyMap<string, number>;
  readonly #pods = new Map<string, number>();
  readonly #places = new Map<string, string>();
  #step: string[] = [];

  constructor(nodes: readonly string[]) {
    this.#nodes = new Map(nodes.map((name, index) => [name, index]));
  }

  add(pod: string): void {
    this.#pods.set(pod, this.#pods.size);
  }

  copy(pod: string): void {
    this.#step.push(`=${this.#pods.get(pod)}`);
  }

  placed(pod: string, node: string): void {
    if (this.#places.has(pod)) return;
    this.#places.set(pod, node);
    this.#step.push(`${this.#pods.get(pod)}>${this.#nodes.get(node)}`);
  }

  gone(pod: string): void {
    this.#places.delete(pod);
    this.#step.push(`-${this.#pods.get(pod)}`);
  }

  nodeOf(pod: string): string | undefined {
    return this.#places.get(pod);
  }

  endStep(): void {
    this.lines.push(this.#step.join(' '));
    this.#step = [];
  }
}
