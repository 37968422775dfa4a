/** What masters said of who is a master, each with its last answer. The newest word of those that are ready counts, and is kept over restarts. */

import type { KnownMasters, NamedMaster } from '../lib/cluster-protocol/masters-header.ts';
import { readKept, writeKept } from '../lib/fs/state-file.ts';
import type { Logger } from '../lib/logger.ts';

export class MasterNews {
  readonly #file: string | undefined;
  readonly #logger: Logger;
  readonly #answers = new Map<string, KnownMasters>();
  #masters: readonly NamedMaster[] = [];

  /** Without a file nothing is kept. */
  constructor(file: string | undefined, logger: Logger) {
    this.#file = file;
    this.#logger = logger;
    const kept = file === undefined ? undefined : readKept(file);
    if (isList(kept)) this.#masters = kept;
  }

  get masters(): readonly NamedMaster[] {
    return this.#masters;
  }

  /** An answer of that backend; undefined: it is not ready, or says nothing. Returns true when {@link masters} has changed. */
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
      this.#logger.warn({ reason }, 'the list of masters is not kept for the next start: name a file in mastersFile');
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
