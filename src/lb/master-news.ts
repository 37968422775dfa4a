/**
 * Tracks the list of masters that each backend reports in its health check. The newest list from a ready backend wins,
 * and is stored across restarts.
 */

import type { KnownMasters, NamedMaster } from '../lib/cluster-protocol/masters-header.ts';
import { readKept, writeKept } from '../lib/fs/state-file.ts';
import type { Logger } from '../lib/logger.ts';

export class MasterNews {
  readonly #file: string | undefined;
  readonly #logger: Logger;
  readonly #answers = new Map<string, KnownMasters>();
  #masters: readonly NamedMaster[] = [];

  /** If `file` is undefined, the list is not stored. */
  constructor(file: string | undefined, logger: Logger) {
    this.#file = file;
    this.#logger = logger;
    const kept = file === undefined ? undefined : readKept(file);
    if (isList(kept)) this.#masters = kept;
  }

  get masters(): readonly NamedMaster[] {
    return this.#masters;
  }

  /**
   * Records a backend's list, or undefined if it is not ready or sent none. Returns true if {@link masters} has
   * changed.
   */
  heard(backend: string, answer: KnownMasters | undefined): boolean {
    if (answer) this.#answers.set(backend, answer);
    else this.#answers.delete(backend);
    let newest: KnownMasters | undefined;
    for (const one of this.#answers.values()) if (!newest || one.index > newest.index) newest = one;
    if (!newest || JSON.stringify(newest.masters) === JSON.stringify(this.#masters)) return false;
    this.#masters = newest.masters;
    try {
      if (this.#file !== undefined) writeKept(this.#file, newest.masters);
    } catch (error) {
      const { message: reason } = error as Error;
      this.#logger.warn(
        { reason },
        'could not store the list of masters for the next start; set mastersFile to a writable file',
      );
    }
    return true;
  }
}

function isList(value: unknown): value is NamedMaster[] {
  const isMaster = (one: unknown) => {
    const { name, address } = (one ?? {}) as Partial<NamedMaster>;
    return typeof name === 'string' && typeof address === 'string' && /:\d+$/.test(address);
  };
  return Array.isArray(value) && value.every(isMaster);
}
