/** Prepares the typed gRPC example clients as docs/integrate/grpc.md describes, or reports which tool is missing. */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { cpSync, globSync, mkdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';

export interface Program {
  readonly command: readonly [string, ...string[]];
  readonly env?: NodeJS.ProcessEnv;
}

export type Prepared = Program | { readonly missing: string };

const root = resolve(import.meta.dirname, '../../../..');
const examples = join(root, 'examples/typed-grpc');
const protos = join(root, 'proto');
const maxOutputBytes = 64 * 1024 * 1024;

const run = (file: string, args: readonly string[], cwd = root, env: NodeJS.ProcessEnv = {}) =>
  promisify(execFile)(file, args, { cwd, env: { ...process.env, ...env }, maxBuffer: maxOutputBytes });

export const nodeClient: Prepared = { command: [process.execPath, join(examples, 'main.mjs')] };

/**
 * Generates the Python client's stubs. Python must already have grpcio-tools, because installing the package takes a
 * minute.
 */
export async function preparePython(folder: string): Promise<Prepared> {
  const python = process.env.TRIMAST_PYTHON ?? 'python3';
  try {
    await run(python, ['-c', 'import grpc, grpc_tools']);
  } catch {
    return { missing: `${python} has no grpcio-tools; TRIMAST_PYTHON may name another one` };
  }
  const gen = join(folder, 'gen');
  mkdirSync(gen, { recursive: true });
  const files = globSync('trimast/{api,call}/**/*.proto', { cwd: protos });
  const out = [`--python_out=${gen}`, `--grpc_python_out=${gen}`];
  await run(python, ['-m', 'grpc_tools.protoc', '-I', protos, ...out, ...files]);
  return { command: [python, join(examples, 'main.py')], env: { PYTHONPATH: gen } };
}

/**
 * Builds the Go client with the protoc from Python's grpcio-tools. The first build takes minutes, so it runs only if
 * TRIMAST_GO is set.
 */
export async function prepareGo(folder: string, python: Prepared): Promise<Prepared> {
  const go = process.env.TRIMAST_GO;
  if (!go) return { missing: 'TRIMAST_GO names no Go' };
  if ('missing' in python) return { missing: `protoc comes with grpcio-tools, and ${python.missing}` };
  cpSync(join(examples, 'go'), folder, { recursive: true });
  const bin = join(folder, 'bin');
  const plugins = [
    'google.golang.org/protobuf/cmd/protoc-gen-go@v1.36.11',
    'google.golang.org/grpc/cmd/protoc-gen-go-grpc@v1.5.1',
  ];
  for (const plugin of plugins) await run(go, ['install', plugin], folder, { GOBIN: bin });
  const env = { PROTOC: `${python.command[0]} -m grpc_tools.protoc`, PATH: `${bin}:${process.env.PATH}` };
  await run('./generate.sh', [protos], folder, env);
  await run(go, ['build', '-o', 'example', '.'], folder);
  return { command: [join(folder, 'example')] };
}

/** Builds the Java client. The first build takes minutes, so it runs only if TRIMAST_MAVEN is set. */
export async function prepareJava(folder: string): Promise<Prepared> {
  const maven = process.env.TRIMAST_MAVEN;
  if (!maven) return { missing: 'TRIMAST_MAVEN names no Maven' };
  cpSync(join(examples, 'java'), folder, { recursive: true });
  await run(maven, ['-q', '-B', 'package', `-Dprotos=${protos}`], folder);
  return { command: ['java', '-cp', `${folder}/target/classes:${folder}/target/dependency/*`, 'Main'] };
}

/** A running example client. It prints one line per observed change, ending in the revision. */
export class RunningClient {
  output = '';
  /** Rejects if the program fails. */
  readonly ended: Promise<void>;
  readonly #child: ChildProcess;

  constructor({ command: [file, ...own], env }: Program, args: readonly string[], more: NodeJS.ProcessEnv) {
    const child = spawn(file, [...own, ...args], { cwd: root, env: { ...process.env, ...more, ...env } });
    this.#child = child;
    let errors = '';
    child.stdout.on('data', (chunk: Buffer) => {
      this.output += chunk.toString();
    });
    child.stderr.on('data', (chunk: Buffer) => {
      errors += chunk.toString();
    });
    this.ended = new Promise((resolve, reject) => {
      child.once('error', reject);
      child.once('close', (code) => {
        if (code === 0) resolve();
        else reject(new Error(`${file} ended with ${code}:\n${this.output}${errors}`));
      });
    });
    // Avoids an unhandled rejection. Callers that await `ended` still get the error.
    this.ended.catch(() => undefined);
  }

  /** The revisions of the observed changes, excluding bookmarks. */
  get revisions(): string[] {
    return [...this.output.matchAll(/^(?!.*BOOKMARK).* (\d+)$/gm)].map(([, revision]) => revision!);
  }

  stop(): void {
    this.#child.kill('SIGKILL');
  }
}
