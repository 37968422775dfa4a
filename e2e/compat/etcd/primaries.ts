/** Polls the databases directly over persistent connections to find out which are primaries. */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { setTimeout as delay } from 'node:timers/promises';

const pauseMs = 200;
/** A database that does not respond within this time is not counted as a primary in that poll. */
const roundMs = 2_000;
const queryMs = 20_000;

interface Database {
  readonly name: string;
  /** The directory of its Unix socket. */
  readonly folder: string;
  readonly port: number;
}

class Session {
  readonly database: Database;
  #psql: ChildProcessWithoutNullStreams | undefined;
  #answer: ((line: string | undefined) => void) | undefined;

  constructor(database: Database) {
    this.database = database;
  }

  /** Returns the first line of psql's output, or undefined if psql exits or prints nothing within `timeoutMs`. */
  async ask(query: string, timeoutMs: number): Promise<string | undefined> {
    const psql = this.#psql ?? this.#connect();
    const line = new Promise<string | undefined>((resolve) => {
      this.#answer = resolve;
    });
    psql.stdin.write(`${query};\n`);
    const found = await Promise.race([line, delay(timeoutMs)]);
    // Closes the connection after a timeout, because a late response would be mistaken for the response to the next
    // query.
    if (found === undefined) this.close();
    return found ?? undefined;
  }

  close(): void {
    this.#psql?.kill('SIGKILL');
    this.#psql = undefined;
  }

  #connect(): ChildProcessWithoutNullStreams {
    const { folder, port } = this.database;
    const psql = spawn('psql', ['-XAtq', '-h', folder, '-p', String(port), '-U', 'postgres', 'postgres']);
    this.#psql = psql;
    psql.stdin.on('error', () => undefined);
    psql.stderr.resume();
    const settle = (line: string | undefined) => {
      if (this.#psql === psql) this.#answer?.(line);
    };
    createInterface({ input: psql.stdout }).on('line', settle);
    psql.once('exit', () => {
      settle(undefined);
      if (this.#psql === psql) this.#psql = undefined;
    });
    return psql;
  }
}

export class Primaries {
  readonly #sessions: ReadonlyMap<string, Session>;
  readonly #ending = new AbortController();
  readonly #done: Promise<void>;
  /**
   * The number of polls. `conflicts` lists the primaries of each poll in which more than one database claimed to be
   * primary.
   */
  samples = 0;
  readonly conflicts: string[][] = [];
  /** The primaries found by the last poll. */
  current: readonly string[] = [];

  constructor(databases: readonly Database[]) {
    this.#sessions = new Map(databases.map((database) => [database.name, new Session(database)]));
    this.#done = this.#run();
  }

  /** Runs a query on the named database, over a new connection. Returns the first row, or undefined if none arrives. */
  async query(name: string, query: string): Promise<string | undefined> {
    const session = new Session(this.#databaseOf(name));
    try {
      return await session.ask(query, queryMs);
    } finally {
      session.close();
    }
  }

  async stop(): Promise<void> {
    this.#ending.abort();
    await this.#done;
    for (const session of this.#sessions.values()) session.close();
  }

  #databaseOf(name: string): Database {
    return this.#sessions.get(name)!.database;
  }

  async #run(): Promise<void> {
    while (!this.#ending.signal.aborted) {
      let found = await this.#ask([...this.#sessions.keys()]);
      // A failover may have happened between two queries, so an apparent conflict is checked again.
      if (found.length > 1) found = await this.#ask(found);
      if (found.length > 1) this.conflicts.push(found);
      this.current = found;
      this.samples++;
      await delay(pauseMs);
    }
  }

  async #ask(names: readonly string[]): Promise<string[]> {
    const answers = await Promise.all(
      names.map(
        async (name) => [name, await this.#sessions.get(name)!.ask('SELECT pg_is_in_recovery()', roundMs)] as const,
      ),
    );
    return answers.filter(([, inRecovery]) => inRecovery === 'f').map(([name]) => name);
  }
}
