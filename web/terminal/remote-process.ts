/**
 * Runs a command in a container over the API's WebSocket protocol `v5.channel.k8s.io`. The first byte of a message is
 * its channel: 0 to 2 are the standard streams, 3 is the exit status, 4 is the terminal size, and 255 closes a channel.
 * The server's pings keep an idle connection open.
 */
import { call } from '../api/call.ts';

const channels = { stdin: 0, stdout: 1, stderr: 2, status: 3, resize: 4, close: 255 } as const;
const protocol = 'v5.channel.k8s.io';
const messageBytes = 64 * 1024;
/** `write` waits while the browser has more unsent data than this. */
const maxBufferedBytes = 4 * 1024 * 1024;
const bufferPauseMs = 10;

export interface Place {
  readonly namespace: string;
  readonly pod: string;
  readonly container: string;
}

export interface Command extends Place {
  readonly command: readonly string[];
  readonly tty?: boolean;
  readonly stdin?: boolean;
  readonly onOutput: (bytes: Uint8Array<ArrayBuffer>) => void;
}

export interface Outcome {
  /** The command's exit code. Undefined if it did not start or its result is unknown. */
  readonly exitCode: number | undefined;
  /**
   * Why the command failed: its standard error, or else the server's message or a description of the connection
   * failure. Empty on success.
   */
  readonly message: string;
  /** Whether the connection was lost. */
  readonly isCutOff: boolean;
}

interface Status {
  readonly status?: string;
  readonly reason?: string;
  readonly message?: string;
  readonly details?: { readonly causes?: readonly { readonly reason?: string; readonly message?: string }[] };
}

export class RemoteProcess {
  readonly ended: Promise<Outcome>;
  readonly #socket: WebSocket;
  readonly #opened: Promise<void>;

  constructor(command: Command) {
    const path = pathOf(command);
    this.#socket = new WebSocket(new URL(path, location.href.replace(/^http/, 'ws')), [protocol]);
    this.#socket.binaryType = 'arraybuffer';
    let isOpen = false;
    this.#opened = new Promise((resolve) => {
      this.#socket.addEventListener('open', () => {
        isOpen = true;
        resolve();
      });
    });
    let status: Status | undefined;
    let errors = '';
    this.#socket.addEventListener('message', ({ data }: MessageEvent<ArrayBuffer>) => {
      const [channel] = new Uint8Array(data, 0, 1);
      const payload = new Uint8Array(data, 1);
      if (channel === channels.stdout) command.onOutput(payload);
      else if (channel === channels.stderr) errors += new TextDecoder().decode(payload);
      else if (channel === channels.status) status = JSON.parse(new TextDecoder().decode(payload));
    });
    this.ended = new Promise((resolve) => {
      this.#socket.addEventListener('close', () => {
        if (status) resolve(readStatus(status, errors.trim()));
        else if (isOpen) resolve({ exitCode: undefined, message: 'the connection was lost', isCutOff: true });
        else void reasonOf(path).then((message) => resolve({ exitCode: undefined, message, isCutOff: false }));
      });
    });
  }

  /**
   * Resolves when all bytes are queued, and waits while the send buffer is full. Bytes are dropped once the connection
   * has closed.
   */
  async write(bytes: Uint8Array): Promise<void> {
    await this.#opened;
    for (let at = 0; at < bytes.length; at += messageBytes) {
      while (this.#socket.bufferedAmount > maxBufferedBytes && this.#socket.readyState === WebSocket.OPEN)
        await new Promise((resolve) => setTimeout(resolve, bufferPauseMs));
      this.#send(channels.stdin, bytes.subarray(at, at + messageBytes));
    }
  }

  async resize(columns: number, rows: number): Promise<void> {
    await this.#opened;
    this.#send(channels.resize, new TextEncoder().encode(JSON.stringify({ Width: columns, Height: rows })));
  }

  /** Closes the command's standard input. */
  async endInput(): Promise<void> {
    await this.#opened;
    this.#send(channels.close, Uint8Array.of(channels.stdin));
  }

  /** Closes the connection, which ends the exec session. */
  close(): void {
    this.#socket.close();
  }

  #send(channel: number, payload: Uint8Array): void {
    if (this.#socket.readyState !== WebSocket.OPEN) return;
    const message = new Uint8Array(payload.length + 1);
    message[0] = channel;
    message.set(payload, 1);
    this.#socket.send(message);
  }
}

function pathOf({ namespace, pod, container, command, tty = false, stdin = false }: Command): string {
  const query = new URLSearchParams({ container, stdin: String(stdin), stdout: 'true' });
  if (tty) query.set('tty', 'true');
  else query.set('stderr', 'true');
  for (const word of command) query.append('command', word);
  return `/api/v1/namespaces/${encodeURIComponent(namespace)}/pods/${encodeURIComponent(pod)}/exec?${query}`;
}

export function readStatus({ status, reason, message = '', details }: Status, errors = ''): Outcome {
  if (status === 'Success') return { exitCode: 0, message: '', isCutOff: false };
  const code = details?.causes?.find((cause) => cause.reason === 'ExitCode')?.message;
  const exitCode = reason === 'NonZeroExitCode' ? Number(code) : undefined;
  return { exitCode, message: errors || message, isCutOff: false };
}

/**
 * Returns why a WebSocket could not be opened. Browsers do not reveal that, so the request is repeated as a plain one,
 * which usually gets the same error.
 */
async function reasonOf(path: string): Promise<string> {
  const isAnswered = () => 'the WebSocket connection could not be opened';
  return call(path).then(isAnswered, (error: Error) => error.message);
}
