/**
 * Inserts rows continuously, one per transaction, and reconnects after every failure. Records the acknowledged rows.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';

export interface SteadyWriterOptions {
  /** PostgreSQL's installation directory. */
  readonly folder: string;
  readonly host: string;
  /** The PID of the process in whose network namespace the client runs. */
  readonly pid: number;
}

const pauseMs = 20;

export class SteadyWriter {
  readonly acknowledged: number[] = [];
  readonly #options: SteadyWriterOptions;
  #next: number;
  #process: ChildProcess | undefined;
  #isStopped = false;

  constructor(options: SteadyWriterOptions, first: number) {
    this.#options = options;
    this.#next = first;
    this.#connect();
  }

  stop(): void {
    this.#isStopped = true;
    this.#process?.kill('SIGKILL');
  }

  #connect(): void {
    if (this.#isStopped) return;
    const psql = spawnPsql(this.#options);
    this.#process = psql;
    const insert = () => psql.stdin.write(`insert into log values (${this.#next++}) returning n;\n`);
    psql.stdin.on('error', () => undefined);
    psql.stdin.write('create table if not exists log (n int primary key);\n');
    insert();
    createInterface(psql.stdout).on('line', (line) => {
      if (!/^\d+$/.test(line)) return;
      this.acknowledged.push(Number(line));
      setTimeout(insert, pauseMs);
    });
    psql.on('close', () => setTimeout(() => this.#connect(), 200));
  }
}

/** Runs one query on a new connection, and returns its output lines. */
export async function query(options: SteadyWriterOptions, text: string): Promise<string[]> {
  const psql = spawnPsql(options);
  const lines: string[] = [];
  createInterface(psql.stdout).on('line', (line) => lines.push(line));
  psql.stdin.end(`${text};\n`);
  const code = await new Promise<number | null>((resolve) => psql.on('close', resolve));
  if (code !== 0) throw new Error(`psql ended with ${code}`);
  return lines;
}

function spawnPsql({ folder, host, pid }: SteadyWriterOptions) {
  // Short timeouts detect a server that disappears without closing its connections.
  const target = `host=${host} user=postgres connect_timeout=2 tcp_user_timeout=3000`;
  const program = [join(folder, 'bin/psql'), '-XqtA', '-v', 'ON_ERROR_STOP=1', target];
  return spawn('nsenter', [`--net=/proc/${pid}/ns/net`, ...program], { stdio: ['pipe', 'pipe', 'ignore'] });
}
