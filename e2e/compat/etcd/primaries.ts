/** Asks databases themselves, again and again, which of them is a primary, over connections that stay open. */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { setTimeout as delay } from 'node:timers/promises';

const pauseMs = 200;
/** Who does not answer in time is no primary in that round. */
const roundMs = 2_000;
const queryMs = 20_000;

interface Database {
  readonly name: string;
  /** Where its socket lies. */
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

  /** The first field of the first row; undefined when the database does not answer. */
  async ask(query: string, timeoutMs: number): Promise<string | undefined> {
    const psql = this.#psql ?? this.#connect();
    const line = new Promise<string | undefined>((resolve) => {
      this.#answer = resolve;
    });
    psql.stdin.write(`${query};\n`);
    const found = await Promise.race([line, delay(timeoutMs)]);
    // What comes later would be taken for the next answer.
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
  /** Rounds, and those in which more than one database took itself for the primary. */
  samples = 0;
  readonly conflicts: string[][] = [];
  /** As of the last round. */
  current: readonly string[] = [];

  constructor(databases: readonly Database[]) {
    this.#sessions = new Map(databases.map((database) => [database.name, new Session(database)]));
    this.#done = this.#run();
  }

  /** Runs a query on a database of that name. */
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
      // One may have taken over between two questions: only who still says so counts.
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
