/**
 * The node figures that are read for every pod, in columns by slot. A scan of thousands of nodes thus reads a few
 * contiguous arrays instead of scattered objects.
 */
const columns = [
  /** The number of additional pods that the node can take. */
  'podRoom',
  'cpuCapacity',
  'cpuRequested',
  /** The CPU in use as scoring sees it: the requests, with a default for each pod that has no CPU request. */
  'cpuScored',
  'memoryCapacity',
  'memoryRequested',
  'memoryScored',
] as const;

export type NodeColumns = { readonly [Column in (typeof columns)[number]]: Float64Array };

const firstSlots = 16;

export class NodeTable {
  /** Replaced when the table grows, so callers must not keep it. */
  columns: NodeColumns = newColumns(firstSlots);

  /** Zeroes the slot, growing the table if necessary. */
  clear(slot: number): void {
    const before = this.columns;
    if (slot >= before.podRoom.length) {
      this.columns = newColumns(2 * slot);
      for (const name of columns) this.columns[name].set(before[name]);
    }
    for (const name of columns) this.columns[name][slot] = 0;
  }
}

function newColumns(slots: number): NodeColumns {
  return Object.fromEntries(columns.map((name) => [name, new Float64Array(slots)])) as NodeColumns;
}
