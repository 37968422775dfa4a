/**
 * Runs the pre and post hooks of a volume backup. A pre hook may lock a database, so its post hook is saved to disk
 * first and is attempted even after a failure or an agent restart. While a failed hook cannot be killed, no further
 * hook starts in its container.
 */
import { randomUUID } from 'node:crypto';
import { rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { Writable } from 'node:stream';
import type { Hook } from '../../backup/volumes/hooks.ts';
import { sleep } from '../../lib/async/sleep.ts';
import { readKept, writeKept } from '../../lib/fs/state-file.ts';
import type { PodLookup } from '../pod-lookup.ts';
import type { CommandExecutor } from '../streaming/exec.ts';
import { endHookProcesses, type HookRun } from './hook-processes.ts';

const maxErrorLength = 300;
const containerWaitMs = 15_000;
/** How long the runtime may take to report the exit of a killed hook. */
const killedWaitMs = 10_000;

interface Command {
  readonly title: string;
  readonly containerId: string;
  readonly command: readonly string[];
  readonly timeoutMs: number;
}

const runsFile = (postsFile: string) => join(dirname(postsFile), 'running-hooks.json');

export class HookRunner {
  readonly #executor: CommandExecutor;
  readonly #pods: PodLookup;
  readonly #file: string;
  readonly #endProcesses: typeof endHookProcesses;
  /** For each container, the hook that is running, or that has failed and may have processes left. */
  readonly #runs = new Map<string, HookRun>();
  /** For each container, a promise that resolves when the runtime has reported the exit of the last hook. */
  readonly #endings = new Map<string, Promise<unknown>>();

  constructor(executor: CommandExecutor, pods: PodLookup, file: string, endProcesses = endHookProcesses) {
    this.#endProcesses = endProcesses;
    this.#executor = executor;
    this.#pods = pods;
    this.#file = file;
    const runs = readKept(runsFile(file));
    for (const run of Array.isArray(runs) ? (runs as HookRun[]) : []) this.#runs.set(run.containerId, run);
  }

  /** Runs `work` between the pre and post hooks. Calls must not overlap. @throws Error if a hook or `work` fails */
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
        if (containerId === undefined) throw new Error(`${where} has backup hooks but is not running`);
        const target = { containerId, timeoutMs };
        if (post) posts.unshift({ ...target, title: `post hook in ${where}`, command: post });
        if (post) writeKept(this.#file, posts);
        if (pre) await this.#run({ ...target, title: `pre hook in ${where}`, command: pre }, 'pre', signal);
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

  /**
   * Kills any hook that an earlier agent process left running, and runs the pending post hooks.
   * @throws Error if a post hook fails
   */
  async finishInterrupted(): Promise<void> {
    for (const containerId of [...this.#runs.keys()]) await this.#endLastRun(containerId);
    const posts = readKept(this.#file);
    return this.#runPosts(Array.isArray(posts) ? posts : []);
  }

  /**
   * Returns the ID of the hook's container, or undefined if it is not running. Waits up to `containerWaitMs`, because
   * an agent that has just started does not know its containers yet.
   */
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
    for (const post of posts) await this.#run(post, 'post').catch(({ message }: Error) => failures.push(message));
    rmSync(this.#file, { force: true });
    if (failures.length > 0) throw new Error(failures.join('; '));
  }

  async #run(
    { title, containerId, command, timeoutMs }: Command,
    kind: 'pre' | 'post',
    canceled?: AbortSignal,
  ): Promise<void> {
    if (!(await this.#endLastRun(containerId)))
      throw new Error(`${title} was not started, because an earlier hook cannot be killed: restart the pod`);
    let errors = '';
    const stderr = new Writable({
      write(chunk: Buffer, _encoding, done) {
        errors = (errors + chunk.toString()).slice(-maxErrorLength);
        done();
      },
    });
    const deadline = AbortSignal.timeout(timeoutMs);
    const signal = canceled ? AbortSignal.any([deadline, canceled]) : deadline;
    // stdout is discarded but must be attached, because containerd refuses a process with only one of stdout and
    // stderr.
    const stdout = new Writable({ write: (_chunk, _encoding, done) => done() });
    const streams = { stdin: undefined, stdout, stderr, signal, onResize() {}, async finish() {} };
    const run = { containerId, variable: `TRIMAST_BACKUP_HOOK_ID=${randomUUID()}` };
    this.#keepRun(containerId, run);
    const onStart = (pid: number) => this.#keepRun(containerId, { ...run, pid });
    const ended = this.#executor
      .exec({ containerId, command, tty: false, env: [run.variable], onStart }, streams)
      .catch(({ message }: Error) => ({ status: 'Failure', message }));
    this.#endings.set(containerId, ended);
    // Stops waiting when the signal aborts. The executor kills the command, but its child processes can keep the
    // runtime from reporting the exit.
    const stopped = new Promise<undefined>((resolve) => signal.addEventListener('abort', () => resolve(undefined)));
    const outcome = await Promise.race([ended, stopped]);
    // Background processes of a successful hook are kept, because they may hold a lock until the post hook.
    if (outcome?.status === 'Success') return this.#keepRun(containerId, undefined);
    // Spares the daemons of a failed post hook, because it may have restarted a server before one of its later commands
    // failed.
    if (kind === 'post' && !signal.aborted)
      this.#keepRun(containerId, { ...run, ...this.#runs.get(containerId), sparesDaemons: true });
    await this.#endLastRun(containerId);
    if (!outcome)
      throw new Error(`${title} ${deadline.aborted ? `did not finish within ${timeoutMs / 1000} s` : 'was canceled'}`);
    const words = errors.replace(/[\s\p{Cc}]+/gu, ' ').trim();
    throw new Error([title, outcome.message, words].filter(Boolean).join(': '));
  }

  /** Kills the container's last failed or interrupted hook, and resolves to whether all its processes are gone. */
  async #endLastRun(containerId: string): Promise<boolean> {
    const run = this.#runs.get(containerId);
    if (!run) return true;
    if (!(await this.#endProcesses(run))) return false;
    // Also waits for the runtime to report the exit, because some runtimes hide their processes from the host.
    const reported = (this.#endings.get(containerId) ?? Promise.resolve()).then(() => true);
    if (!(await Promise.race([reported, sleep(killedWaitMs, { ref: false }).then(() => false)]))) return false;
    // Searches again, because the hook may have been starting during the first search.
    if (!(await this.#endProcesses(this.#runs.get(containerId) ?? run))) return false;
    this.#keepRun(containerId, undefined);
    return true;
  }

  #keepRun(containerId: string, run: HookRun | undefined): void {
    if (run) this.#runs.set(containerId, run);
    else for (const map of [this.#runs, this.#endings]) map.delete(containerId);
    writeKept(runsFile(this.#file), [...this.#runs.values()]);
  }
}
