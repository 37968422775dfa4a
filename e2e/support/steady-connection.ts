/**
 * Keeps one TCP connection to an echo server open and uses it several times a second. As a program in a node's network
 * namespace, `node steady-connection.ts HOST PORT` prints `begun` at the first response or failure, and a JSON report
 * when its input ends.
 */
import { connect } from 'node:net';

export interface ConnectionReport {
  readonly answers: number;
  /** The longest time between two responses. */
  readonly longestSilenceMs: number;
  /** Why the connection ended, or undefined if it was still responding. */
  readonly ended: string | undefined;
}

export interface SteadyConnection {
  /** Resolves at the first response, or when the connection fails. */
  readonly begun: Promise<void>;
  /**
   * Sends a last message and waits for its response, unless the connection has already ended. Then closes the
   * connection.
   */
  stop(): Promise<ConnectionReport>;
}

const intervalMs = 200;
const lastAnswerMs = 15_000;

export function holdConnection(host: string, port: number): SteadyConnection {
  const socket = connect({ host, port, noDelay: true });
  const begun = Promise.withResolvers<void>();
  let [said, heard, longestSilenceMs, lastMs] = [0, 0, 0, performance.now()];
  let ended: string | undefined;
  let onAnswer = (): void => {};
  const end = (reason: string): void => {
    ended ??= reason;
    clearInterval(timer);
    begun.resolve();
    onAnswer();
  };
  const say = (): void => {
    socket.write(`${said++}\n`);
  };
  const timer = setInterval(say, intervalMs);
  socket.setEncoding('utf8').on('data', (text: string) => {
    const now = performance.now();
    if (heard > 0) longestSilenceMs = Math.max(longestSilenceMs, now - lastMs);
    lastMs = now;
    heard += text.split('\n').length - 1;
    begun.resolve();
    onAnswer();
  });
  socket.on('error', (error) => end(error.message));
  socket.on('end', () => end('closed by the other end'));
  return {
    begun: begun.promise,
    async stop() {
      clearInterval(timer);
      if (ended === undefined) {
        say();
        const late = setTimeout(() => end(`no answer in ${lastAnswerMs} ms`), lastAnswerMs);
        while (heard < said && ended === undefined)
          await new Promise<void>((resolve) => {
            onAnswer = resolve;
          });
        clearTimeout(late);
      }
      socket.destroy();
      return { answers: heard, longestSilenceMs: Math.round(longestSilenceMs), ended };
    },
  };
}

if (import.meta.main) {
  const connection = holdConnection(process.argv[2]!, Number(process.argv[3]));
  await connection.begun;
  process.stdout.write('begun\n');
  process.stdin.resume().on('end', async () => process.stdout.write(`${JSON.stringify(await connection.stop())}\n`));
}
