import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { Status } from '../../api/status.ts';
import type { PodLookup } from '../pod-lookup.ts';
import type { CommandExecutor } from '../streaming/exec.ts';
import type { HookRun } from './hook-processes.ts';
import { HookRunner } from './hook-runner.ts';

const pods = {
  findContainer: (_namespace: string, pod: string) => ({ podUid: pod, state: 'running', containerId: pod }),
  subscribe: () => () => undefined,
} as unknown as PodLookup;

/** The command `hang` leaves a process that outlives the command itself, as the rest of a pipeline does. */
function fakeNode() {
  const folder = mkdtempSync(join(tmpdir(), 'trimast-hooks-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const node = { events: [] as string[], alive: new Set<string>(), ended: [] as HookRun[], canKill: true };
  const exec: CommandExecutor['exec'] = async ({ command: [name], env = [] }, { signal }) => {
    node.events.push(name!);
    if (name !== 'hang') return { status: name === 'fail' ? 'Failure' : 'Success' } as Status;
    node.alive.add(env[0]!);
    await new Promise((resolve) => signal.addEventListener('abort', resolve));
    return { status: 'Failure' } as Status;
  };
  const end = async (run: HookRun) => {
    const { variable } = run;
    node.ended.push(run);
    if (node.canKill && node.alive.delete(variable)) node.events.push('killed');
    return !node.alive.has(variable);
  };
  const start = () => new HookRunner({ exec }, pods, join(folder, 'post-hooks.json'), end);
  const backUp = (runner: HookRunner, pod: string, pre: string, timeoutMs = 600_000) => {
    const hook = { pod, podUid: pod, container: 'main', pre: [pre], post: ['post'], timeoutMs };
    return runner.around('shop', [hook], async () => void node.events.push('work'), new AbortController().signal);
  };
  return { node, start, backUp };
}

test('a hook that times out is killed with all its processes before the post hook starts', async () => {
  const { node, start, backUp } = fakeNode();
  await expect(backUp(start(), 'db', 'hang', 50)).rejects.toThrow('did not finish within');
  expect(node.events).toEqual(['hang', 'killed', 'post']);
});

test('while a hook cannot be killed, no hook starts in its container, also after a restart', async () => {
  const { node, start, backUp } = fakeNode();
  node.canKill = false;
  await expect(backUp(start(), 'db', 'hang', 50)).rejects.toThrow(/post hook .* was not started/);
  const next = start();
  await expect(backUp(next, 'db', 'pre')).rejects.toThrow(/pre hook .* was not started/);
  expect(node.events.splice(0)).toEqual(['hang']);
  await backUp(next, 'other', 'pre');
  node.canKill = true;
  await backUp(next, 'db', 'pre');
  expect(node.events).toEqual(['pre', 'work', 'post', 'killed', 'pre', 'work', 'post']);
});

test('a restarted agent kills the hook that was left running, and then runs the post hook', async () => {
  const { node, start, backUp } = fakeNode();
  void backUp(start(), 'db', 'hang');
  await vi.waitFor(() => expect(node.alive.size).toBe(1), { timeout: 60_000 });
  await start().finishInterrupted();
  expect(node.events).toEqual(['hang', 'killed', 'post']);
});

test.each([
  { pre: ['fail'], post: undefined, sparesDaemons: undefined },
  { pre: undefined, post: ['fail'], sparesDaemons: true },
  { pre: undefined, post: ['hang'], sparesDaemons: undefined },
])(
  "a failed hook's daemons are spared only if it is a post hook that did not time out: %j",
  async ({ pre, post, sparesDaemons }) => {
    const { node, start } = fakeNode();
    const hook = {
      pod: 'db',
      podUid: 'db',
      container: 'main',
      pre,
      post,
      timeoutMs: post?.[0] === 'hang' ? 50 : 600_000,
    };
    await expect(start().around('shop', [hook], async () => undefined, new AbortController().signal)).rejects.toThrow();
    expect(node.ended.map((run) => run.sparesDaemons)).toEqual([sparesDaemons, sparesDaemons]);
  },
);
