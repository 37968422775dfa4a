/** Runs the steps of one section of a scenario against one version of Trimast, and collects their output. */
import { execFile } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { request } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { loadKubeconfig } from '../../src/client/kubeconfig.ts';
import { type Output, waitFor } from '../support/cluster.ts';
import { jsonLines, type Literals, textLines, type Varying } from './normalize.ts';
import { isSince } from './releases.ts';
import type { Step } from './transcript.ts';

/** Ends a command that hangs, so that the replay names the step. */
const commandTimeoutMs = 120_000;
/** How long the commands of one section may be repeated in all. */
const settleMs = 60_000;
/** Commands that only read. They show what members and controllers have reported so far. */
const readOnlyCommand =
  /^(status|get|logs|explain|certs$|certs -|\w+ (list|status|explain|where|show|get)\b|image check)/;

export interface Target {
  /** The release whose steps are run. */
  readonly commit: string;
  /** The checkout that runs them: the release's for a recording, and this one for a replay. */
  readonly root: string;
  /** The directory of the local cluster. */
  readonly dir: string;
  readonly env?: Readonly<Record<string, string>>;
  /** Whether a step gave the released output. A replay repeats a read-only command until it does. */
  readonly isReleased?: (step: Step) => boolean;
}

export interface StepOptions {
  readonly varying?: Varying;
  /** Set for a report or a catalog, to which later versions may add lines. JSON may always gain fields. */
  readonly mayGrow?: boolean;
  /** Reduces a JSON document to the part that is recorded. */
  // biome-ignore lint/suspicious/noExplicitAny: each step knows the shape of its own response
  readonly select?: (document: any) => unknown;
  /** Reduces text to the lines that are recorded. */
  readonly arrange?: (lines: string[]) => string[];
}

export interface CommandOptions extends StepOptions {
  /** Repeats a read-only command until its output matches this, so that a recording holds the settled state. */
  readonly until?: RegExp;
}

export interface RequestOptions extends StepOptions {
  /** Tells two steps with the same method and path apart. */
  readonly note?: string;
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
  readonly anonymous?: boolean;
}

interface Response {
  readonly status: number;
  readonly type: string;
  readonly text: string;
}

export class Session {
  readonly steps: Step[] = [];
  readonly target: Target;
  /** The working directory of commands. */
  readonly work = mkdtempSync(join(tmpdir(), 'trimast-transcript-'));
  /** A name for this section's namespace and cluster-scoped objects, which no other section or release uses. */
  readonly name: string;
  readonly #section: string;
  readonly #literals: [string, string][] = [];
  #settleLeftMs = settleMs;

  constructor(target: Target, section: string) {
    this.target = target;
    this.#section = section;
    this.name = `${section}-${target.commit}`;
  }

  since(commit: string): boolean {
    return isSince(this.target.commit, commit);
  }

  write(file: string, text: string): void {
    writeFileSync(join(this.work, file), text);
  }

  /** Replaces `text`, such as a generated name, in the following steps. */
  alias(text: string, placeholder: string): void {
    this.#literals.push([text, placeholder]);
  }

  /** Records `trimast COMMAND`. Arguments are separated by spaces. */
  async cli(command: string, options: CommandOptions = {}): Promise<string> {
    for (;;) {
      const startMs = performance.now();
      const { code, stdout, stderr } = await this.execute(join(this.target.root, 'trimast'), command.split(' '));
      const isJson = / -o json\b/.test(command) && /^[{[]/.test(stdout);
      const comment = code === 0 ? undefined : textLines(stderr, [], this.#allLiterals())[0];
      this.#add(`trimast ${command}`, `[exit ${code}]`, stdout, isJson, options, comment);
      const isSettled = options.until?.test(stdout) !== false && this.target.isReleased?.(this.steps.at(-1)!) !== false;
      if (isSettled || !readOnlyCommand.test(command) || this.#settleLeftMs <= 0) return stdout;
      this.steps.pop();
      this.#settleLeftMs -= performance.now() - startMs;
    }
  }

  /** Runs `trimast COMMAND` without recording it. */
  async prepare(command: string): Promise<string> {
    return this.#must(join(this.target.root, 'trimast'), command.split(' '));
  }

  /** Records an HTTP request to the API, and returns the response's body. */
  async rest(method: string, path: string, options: RequestOptions = {}): Promise<string> {
    const { status, type, text } = await this.request(method, path, options);
    const title = `${method} ${path}${options.note ? ` (${options.note})` : ''}`;
    const isJson = /^application\/([\w-]+\+)?json/.test(type);
    const body = isJson && /[?&]watch=/.test(path) && status === 200 ? `[${text.trim().split('\n')}]` : text;
    this.#add(title, `[${status} ${type}]`, body, isJson, options);
    return text;
  }

  /** Sends a request without recording it. A PATCH is a merge patch. */
  async send<T>(method: string, path: string, body?: unknown): Promise<T> {
    const headers = method === 'PATCH' ? { 'content-type': 'application/merge-patch+json' } : {};
    const { status, text } = await this.request(method, path, { body, headers });
    if (status >= 300) throw new Error(`${method} ${path} failed with ${status}: ${text}`);
    return JSON.parse(text);
  }

  async until<T>(path: string, holds: (object: T) => unknown): Promise<T> {
    return waitFor(`${path} to satisfy ${holds}`, async () => {
      const object = await this.send<T>('GET', path);
      return Boolean(holds(object)) && object;
    });
  }

  async untilGone(path: string): Promise<void> {
    await waitFor(`${path} to be gone`, async () => (await this.request('GET', path, {})).status === 404);
  }

  /** Creates the section's namespace, and waits for the objects that controllers add to it. */
  async createNamespace(): Promise<void> {
    await this.send('POST', '/api/v1/namespaces', { metadata: { name: this.name } });
    await this.until(`/api/v1/namespaces/${this.name}/serviceaccounts/default`, Boolean);
    await this.until(`/api/v1/namespaces/${this.name}/configmaps/kube-root-ca.crt`, Boolean);
  }

  /** Runs a file of `programs/` on the target's checkout. It prints one JSON line `[title, result]` for each step. */
  async program(file: string): Promise<void> {
    const { root, dir, commit } = this.target;
    const args = [join(import.meta.dirname, 'programs', file), root, commit, this.name];
    const stdout = await this.#must(process.execPath, args, { KUBECONFIG: join(dir, 'kubeconfig') });
    for (const line of stdout.trim().split('\n')) {
      const [title, result] = JSON.parse(line) as [string, unknown];
      const isText = typeof result === 'string';
      this.#add(title, undefined, isText ? result : JSON.stringify(result), !isText, { mayGrow: true });
    }
  }

  close(): void {
    rmSync(this.work, { recursive: true, force: true });
  }

  #add(what: string, status: string | undefined, output: string, isJson: boolean, how: StepOptions, comment?: string) {
    const { varying = [], select = (document) => document, arrange = (lines) => lines } = how;
    const literals = this.#allLiterals();
    const lines = isJson
      ? jsonLines(select(JSON.parse(output)), varying, literals)
      : arrange(textLines(output, varying, literals));
    const first = `${this.#section}: ${textLines(what, [], literals)[0]}`;
    let title = first;
    for (let count = 2; this.steps.some((step) => step.title === title); count++) title = `${first} (${count})`;
    this.steps.push({ title, lines: status ? [status, ...lines] : lines, comment, mayGrow: isJson || how.mayGrow });
  }

  #allLiterals(): Literals {
    const { root, dir, commit } = this.target;
    const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as { version: string };
    return [
      ...this.#literals,
      [this.work, '<work>'],
      ...clusterLiterals(dir),
      [dir, '<dir>'],
      [`-${commit}`, '-<release>'],
      [`trimast ${version}`, 'trimast <version>'],
      [`version ${version}`, 'version <version>'],
    ];
  }

  async #must(file: string, args: readonly string[], env: NodeJS.ProcessEnv = {}): Promise<string> {
    const { code, stdout, stderr } = await this.execute(file, args, env);
    if (code !== 0) throw new Error(`${file} ${args.join(' ')} ended with ${code}:\n${stdout}${stderr}`);
    return stdout;
  }

  /** The command inherits only PATH, so that the user's kubeconfig and variables cannot affect it. */
  protected execute(file: string, args: readonly string[], extra: NodeJS.ProcessEnv = {}): Promise<Output> {
    const { dir, env: settings } = this.target;
    const env = { PATH: process.env.PATH, HOME: this.work, NO_COLOR: '1', TRIMAST_DIR: dir, ...settings, ...extra };
    const options = { cwd: this.work, env, timeout: commandTimeoutMs, maxBuffer: 2 ** 26 };
    return new Promise((resolve, reject) => {
      const child = execFile(file, args, options, (error, stdout, stderr) => {
        if (error && typeof error.code !== 'number') reject(error);
        else resolve({ code: Number(error?.code ?? 0), stdout, stderr });
      });
      child.stdin?.end();
    });
  }

  protected request(method: string, path: string, { body, headers, anonymous }: RequestOptions): Promise<Response> {
    const { server, ca, cert, key } = loadKubeconfig(join(this.target.dir, 'kubeconfig'));
    const options = {
      method,
      ca,
      ...(!anonymous && { cert, key }),
      headers: { 'user-agent': 'transcript', 'content-type': 'application/json', ...headers },
      signal: AbortSignal.timeout(commandTimeoutMs),
    };
    const text = body === undefined || typeof body === 'string' ? body : JSON.stringify(body);
    return new Promise((resolve, reject) => {
      const sent = request(server + path, options, (response) => {
        const [status, type] = [response.statusCode!, response.headers['content-type'] ?? ''];
        response.toArray().then((parts) => resolve({ status, type, text: Buffer.concat(parts).toString() }), reject);
      });
      if (text !== undefined) sent.setHeader('content-length', Buffer.byteLength(text));
      sent.on('error', reject).end(text);
    });
  }
}

/** The ID, addresses and ports that `up` chose for this cluster. */
function clusterLiterals(dir: string): Literals {
  const file = join(dir, 'cluster.json');
  if (!existsSync(file)) return [];
  const { id, members } = JSON.parse(readFileSync(file, 'utf8')) as {
    id: string;
    members: { name: string; address: string; ports: Record<string, number> }[];
  };
  const addresses = members.map(({ address }) => address).sort((a, b) => b.length - a.length);
  const ports = members.flatMap((member) => Object.entries(member.ports));
  return [
    [id, '<cluster>'],
    ...addresses.flatMap((address) =>
      ports.map(([name, port]) => [`${address}:${port}`, `<address>:<${name} port>`] as const),
    ),
    ...ports.map(([name, port]) => [`${name}:${port}`, `${name}:<port>`] as const),
    ...addresses.map((address) => [address, '<address>'] as const),
  ];
}
