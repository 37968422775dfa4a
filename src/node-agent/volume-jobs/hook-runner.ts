/**
 * Runs the hooks around a snapshot. A pre hook may lock a database, so its post hook is written to disk first and
 * runs in any case: after a failure, and after a restart of the agent.
 */
import { rmSync } from 'node:fs';
import { Writable } from 'node:stream';
import type { Hook } from '../../backup/volumes/hooks.ts';
import { readKept, writeKept } from '../../lib/fs/state-file.ts';
import type { PodLookup } from '../pod-lookup.ts';
import type { CommandExecutor } from '../streaming/exec.ts';

const maxErrorLength = 300;
const containerWaitMs = 15_000;

interface Command {
  readonly title: string;
  readonly containerId: string;
  readonly command: readonly string[];
  readonly timeoutMs: number;
}

export class HookRunner {
  readonly #executor: CommandExecutor;
  readonly #pods: PodLookup;
  readonly #file: string;

  constructor(executor: CommandExecutor, pods: PodLookup, file: string) {
    this.#executor = executor;
    this.#pods = pods;
    this.#file = file;
  }

  /** One call at a time. @throws Error if a hook or `work` fails */
  async around(
    namespace: string,
    hooks: readonly Hook[],
    work: () => Promise<void>,
    signal: AbortSignal,
  ): Promise<void> {
    const posts: Command[] = [];
    try {
      for (const { pod, podUid, container, pre, post, timeoutMs } of hooks) {
        const where = `pod "${pod}", container "${container}"`;
        const containerId = await this.#runningContainer(namespace, { pod, podUid, container });
        if (containerId === undefined) throw new Error(`${where} has backup hooks and is not running`);
        const target = { containerId, timeoutMs };
        if (post) posts.unshift({ ...target, title: `post hook in ${where}`, command: post });
        if (post) writeKept(this.#file, posts);
        if (pre) await this.#run({ ...target, title: `pre hook in ${where}`, command: pre }, signal);
      }
      await work();
    } catch (error) {
      await this.#runPosts(posts).catch(({ message }: Error) => {
        throw new Error(`${(error as Error).message}; ${message}`, { cause: error });
      });
      throw error;
    }
    await this.#runPosts(posts);
  }

  /** Runs the post hooks that an earlier agent did not get to. @throws Error if one fails */
  finishInterrupted(): Promise<void> {
    const posts = readKept(this.#file);
    return this.#runPosts(Array.isArray(posts) ? posts : []);
  }

  /** Waits a moment, because an agent that has just started does not know its containers yet. */
  #runningContainer(namespace: string, hook: Pick<Hook, 'pod' | 'podUid' | 'container'>): Promise<string | undefined> {
    const { promise, resolve } = Promise.withResolvers<string | undefined>();
    const look = () => {
      const found = this.#pods.findContainer(namespace, hook.pod, hook.container);
      if (found?.podUid === hook.podUid && found.state === 'running') resolve(found.containerId);
    };
    const unsubscribe = this.#pods.subscribe(hook.podUid, look);
    const timer = setTimeout(() => {
      look();
      resolve(undefined);
    }, containerWaitMs);
    look();
    return promise.finally(() => {
      unsubscribe();
      clearTimeout(timer);
    });
  }

  async #runPosts(posts: readonly Command[]): Promise<void> {
    const failures: string[] = [];
    for (const post of posts) await this.#run(post).catch(({ message }: Error) => failures.push(message));
    rmSync(this.#file, { force: true });
    if (failures.length > 0) throw new Error(failures.join('; '));
  }

  async #run({ title, containerId, command, timeoutMs }: Command, canceled?: AbortSignal): Promise<void> {
    let errors = '';
    const stderr = new Writable({
      write(chunk: Buffer, _encoding, done) {
        errors = (errors + chunk.toString()).slice(-maxErrorLength);
        done();
      },
    });
    const deadline = AbortSignal.timeout(timeoutMs);
    const signal = canceled ? AbortSignal.any([deadline, canceled]) : deadline;
    // containerd refuses a process that has only one of the two outputs.
    const stdout = new Writable({ write: (_chunk, _encoding, done) => done() });
    const streams = { stdin: undefined, stdout, stderr, signal, onResize() {}, async finish() {} };
    const ended = this.#executor
      .exec({ containerId, command, tty: false }, streams)
      .catch(({ message }: Error) => ({ status: 'Failure', message }));
    // The executor kills the command, but its children can keep the runtime from reporting that.
    const late = new Promise<undefined>((resolve) => deadline.addEventListener('abort', () => resolve(undefined)));
    const outcome = await Promise.race([ended, late]);
    if (!outcome) throw new Error(`${title} did not end within ${timeoutMs / 1000} s`);
    const words = errors.replace(/[\s\p{Cc}]+/gu, ' ').trim();
    if (outcome.status !== 'Success') throw new Error([title, outcome.message, words].filter(Boolean).join(': '));
  }
}
