/**
 * Prometheus counters, gauges and histograms. Except in {@link Sampled} metrics, each set of label values has a child
 * object, which callers on a hot path should keep to avoid the lookup. Label sets beyond {@link maxChildren} share one
 * child with the label values `other`, which bounds memory.
 */

/** The maximum number of label sets per metric, not counting the shared `other` set. Sampled metrics have no limit. */
export const maxChildren = 5_000;
const overflowValue = 'other';

export type MetricType = 'counter' | 'gauge' | 'histogram';

export interface Described {
  readonly name: string;
  readonly help: string;
  readonly labels?: readonly string[] | undefined;
}

/** Emits one line of the text format: name suffix, labels and value. */
export type EmitSample = (suffix: string, labels: string, value: number) => void;

export interface Metric extends Described {
  readonly type: MetricType;
  collect(emit: EmitSample): void;
  series(): Iterable<Series>;
}

export type Series = readonly [values: readonly string[], value: number | Observations];

/** A node of the trie that maps label values to children. */
interface Branch<Child> {
  child: Child | undefined;
  next: Map<string, Branch<Child>> | undefined;
}

abstract class Family<Child extends Value | Observations> {
  readonly name: string;
  readonly help: string;
  readonly labels: readonly string[];
  readonly #root: Branch<Child> = { child: undefined, next: undefined };
  readonly #children: [values: readonly string[], child: Child][] = [];

  constructor({ name, help, labels = [] }: Described) {
    this.name = name;
    this.help = help;
    this.labels = labels;
  }

  protected abstract create(): Child;

  /** Returns the child for these values, given in the order of the labels. */
  with(...values: readonly string[]): Child {
    const known = this.#find(values);
    if (known) return known;
    if (this.#children.length < maxChildren) return this.#add(values);
    const rest = this.labels.map(() => overflowValue);
    return this.#find(rest) ?? this.#add(rest);
  }

  #find(values: readonly string[]): Child | undefined {
    let branch: Branch<Child> | undefined = this.#root;
    for (let index = 0; branch && index < values.length; index++) branch = branch.next?.get(values[index]!);
    return branch?.child;
  }

  #add(values: readonly string[]): Child {
    let branch = this.#root;
    for (const value of values) {
      branch.next ??= new Map();
      if (!branch.next.has(value)) branch.next.set(value, { child: undefined, next: undefined });
      branch = branch.next.get(value)!;
    }
    branch.child = this.create();
    this.#children.push([values, branch.child]);
    return branch.child;
  }

  *series(): Generator<Series> {
    for (const [values, child] of this.#children) yield [values, child instanceof Value ? child.value : child];
  }

  protected *entries(): Generator<[labels: string, child: Child]> {
    for (const [values, child] of this.#children) yield [labelText(this.labels, values), child];
  }
}

export class Value {
  value = 0;

  add(amount = 1): void {
    this.value += amount;
  }

  set(value: number): void {
    this.value = value;
  }
}

export class Counter extends Family<Value> implements Metric {
  readonly type = 'counter' as const;

  protected create(): Value {
    return new Value();
  }

  collect(emit: EmitSample): void {
    for (const [labels, { value }] of this.entries()) emit('', labels, value);
  }
}

export class Gauge extends Family<Value> implements Metric {
  readonly type = 'gauge' as const;

  protected create(): Value {
    return new Value();
  }

  collect(emit: EmitSample): void {
    for (const [labels, { value }] of this.entries()) emit('', labels, value);
  }
}

/** Native bucket `i` ends at 2^(i / 2^nativeSchema): each is 9% wider than the one before. */
export const nativeSchema = 3;
/**
 * Values up to this threshold, about a microsecond, go to the zero bucket. Durations of up to a day then need at most
 * 300 buckets.
 */
export const nativeZeroThreshold = 2 ** -20;

/** The exponential buckets of a native histogram. */
export class NativeBuckets {
  /** Counts by bucket index, only for buckets with observations. */
  readonly counts = new Map<number, number>();
  zeroCount = 0;

  observe(value: number): void {
    if (value > nativeZeroThreshold) {
      const index = Math.ceil(Math.log2(value) * 2 ** nativeSchema);
      this.counts.set(index, (this.counts.get(index) ?? 0) + 1);
    } else this.zeroCount++;
  }
}

export interface HistogramDescribed extends Described {
  /** Upper bounds, ascending. */
  readonly buckets: readonly number[];
  /** Also keeps native buckets, which only the protobuf format can carry. */
  readonly isNative?: boolean | undefined;
}

export class Observations {
  readonly bounds: readonly number[];
  /** Non-cumulative counts: one per bound, plus one for larger values. */
  readonly counts: Float64Array;
  readonly native: NativeBuckets | undefined;
  sum = 0;

  constructor(bounds: readonly number[], isNative = false) {
    this.native = isNative ? new NativeBuckets() : undefined;
    this.bounds = bounds;
    this.counts = new Float64Array(bounds.length + 1);
  }

  observe(value: number): void {
    const { bounds, counts } = this;
    let index = 0;
    while (index < bounds.length && value > bounds[index]!) index++;
    counts[index]!++;
    this.sum += value;
    this.native?.observe(value);
  }
}

export class Histogram extends Family<Observations> implements Metric {
  readonly type = 'histogram' as const;
  readonly #bounds: readonly number[];
  readonly #isNative: boolean | undefined;

  constructor(described: HistogramDescribed) {
    super(described);
    this.#isNative = described.isNative;
    this.#bounds = described.buckets;
  }

  protected create(): Observations {
    return new Observations(this.#bounds, this.#isNative);
  }

  collect(emit: EmitSample): void {
    for (const [labels, { counts, sum }] of this.entries()) {
      let total = 0;
      const comma = labels === '' ? '' : ',';
      this.#bounds.forEach((bound, index) => {
        total += counts[index]!;
        emit('_bucket', `${labels}${comma}le="${bound}"`, total);
      });
      total += counts.at(-1)!;
      emit('_bucket', `${labels}${comma}le="+Inf"`, total);
      emit('_sum', labels, sum);
      emit('_count', labels, total);
    }
  }
}

/** A metric whose values are read at collection time. */
export class Sampled implements Metric {
  readonly name: string;
  readonly help: string;
  readonly labels: readonly string[];
  readonly type: MetricType;
  readonly #read: () => Iterable<readonly [values: readonly string[], value: number]>;

  constructor(
    described: Described & { readonly type: 'counter' | 'gauge' },
    read: () => Iterable<readonly [values: readonly string[], value: number]>,
  ) {
    this.name = described.name;
    this.help = described.help;
    this.labels = described.labels ?? [];
    this.type = described.type;
    this.#read = read;
  }

  series(): Iterable<Series> {
    return this.#read();
  }

  collect(emit: EmitSample): void {
    for (const [values, value] of this.#read()) emit('', labelText(this.labels, values), value);
  }
}

export function labelText(names: readonly string[], values: readonly string[]): string {
  return names.map((name, index) => `${name}="${escaped(values[index] ?? '')}"`).join(',');
}

function escaped(value: string): string {
  return /["\\\n]/.test(value) ? value.replaceAll('\\', '\\\\').replaceAll('"', '\\"').replaceAll('\n', '\\n') : value;
}
