/** Rows sorted by key. A row that sorts last is appended, and any other finds its position by binary search. */
import type { Row } from './table.ts';

export class RowSet {
  readonly rows: Row[] = [];

  put(row: Row): void {
    const last = this.rows.at(-1);
    if (!last || last.key < row.key) {
      this.rows.push(row);
      return;
    }
    const at = this.#find(row.key);
    this.rows.splice(at, this.rows[at]?.key === row.key ? 1 : 0, row);
  }

  delete(key: string): void {
    const at = this.#find(key);
    if (this.rows[at]?.key === key) this.rows.splice(at, 1);
  }

  /** Returns the index of the first row whose key is not less than `key`. */
  #find(key: string): number {
    let low = 0;
    let high = this.rows.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.rows[middle]!.key < key) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
