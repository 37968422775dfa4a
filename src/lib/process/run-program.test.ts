import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { text } from 'node:stream/consumers';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { runProgram, tryProgram, tryProgramSync } from './run-program.ts';
import { type ProgramOptions, startProgram } from './start-program.ts';

const timeoutMs = 60_000;
const isLinux = process.platform === 'linux';

/** Returns the fields of /proc/PID/stat from the state on, or undefined for a process that is gone or a zombie. */
function statOf(pid: number): string[] | undefined {
  try {
    const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]!.split(' ');
    return fields[0] === 'Z' ? undefined : fields;
  } catch {
    return undefined;
  }
}

/** Starts a script, and waits for the number that it prints first. */
async function startScript(script: string, options: Partial<ProgramOptions> = {}) {
  const running = startProgram('sh', ['-c', script], { timeoutMs, ...options });
  onTestFinished(() => running.stop());
  const [chunk] = await once(running.child.stdout!, 'data');
  return { ...running, printed: Number(String(chunk)) };
}

describe('runProgram', () => {
  test('passes the input, directory and environment, and returns the output', async () => {
    const options = { timeoutMs, input: 'é\n', cwd: '/', env: { PATH: process.env.PATH, WORD: 'a b' } };
    expect(await runProgram('sh', ['-c', 'cat; pwd; echo "$WORD"'], options)).toBe('é\n/\na b\n');
  });

  test('the error has the program, its standard error and its exit status, and hides its output from logs', async () => {
    const script = 'echo "$((6 * 7))"; echo why >&2; exit 3';
    const error = await runProgram('sh', ['-c', script], { timeoutMs, input: 'x'.repeat(2 ** 20) }).catch((e) => e);
    expect(error).toMatchObject({ code: 3, killed: false, signal: null, cmd: `sh -c ${script}`, stderr: 'why\n' });
    expect(error.message).toBe(`Command failed: sh -c ${script}\nwhy\n(exit status 3)`);
    expect(error.stdout).toBe('42\n');
    expect(JSON.stringify(error)).not.toContain('42');
  });

  test('the error names a missing program', async () => {
    await expect(runProgram('trimast-missing', [], { timeoutMs })).rejects.toMatchObject({
      code: 'ENOENT',
      errno: -2,
      message: expect.stringContaining('trimast-missing'),
    });
  });

  test('fails at the timeout', async () => {
    await expect(runProgram('sleep', ['600'], { timeoutMs: 10 })).rejects.toThrow('did not finish in time');
  });

  test('throws the reason of a signal that aborts before or during the run', async () => {
    const controller = new AbortController();
    const run = () => runProgram('sleep', ['600'], { timeoutMs, signal: controller.signal });
    const running = run();
    controller.abort(new Error('canceled'));
    await expect(running).rejects.toThrow('canceled');
    await expect(run()).rejects.toThrow('canceled');
  });

  test('stops a program that prints too much', async () => {
    await expect(runProgram('yes', [], { timeoutMs, maxOutputBytes: 100 })).rejects.toThrow('printed too much');
  });
});

test('a program without a timeout runs to its end however much it prints', async () => {
  const script = 'head -c 3000000 /dev/zero; head -c 3000000 /dev/zero >&2; exit 4';
  const result = await tryProgram('sh', ['-c', script], { timeoutMs: { none: 'a test' }, maxOutputBytes: 10 });
  expect(result).toMatchObject({ code: 4, stoppedBy: undefined, isTruncated: true });
  expect([result.stdout.length, result.stderr.length]).toEqual([10, 2 ** 20]);
});

test('tryProgramSync tells a failure from a timeout', () => {
  expect(tryProgramSync('echo', ['a'], timeoutMs)).toBe('a\n');
  expect(tryProgramSync('false', [], timeoutMs)).toBeUndefined();
  expect(tryProgramSync('trimast-missing', [], timeoutMs)).toBeUndefined();
  expect(() => tryProgramSync('sleep', ['600'], 10)).toThrow('did not finish in time');
});

describe.runIf(isLinux)('startProgram', () => {
  test.each([false, true])('stop kills the descendants too (own group: %s)', async (hasOwnGroup) => {
    const { printed, stop, exited } = await startScript('(sleep 600 & echo $!; wait) & wait', { hasOwnGroup });
    expect(statOf(printed)?.[2] === statOf(process.pid)![2]).toBe(!hasOwnGroup);
    stop();
    expect(await exited).toMatchObject({ signal: 'SIGKILL', stoppedBy: 'caller' });
    await expect.poll(() => statOf(printed), { timeout: 10_000 }).toBeUndefined();
  });

  test('stop does not wait for a daemon that keeps the pipes open', async () => {
    const { printed, stop, exited } = await startScript('pid=$(sleep 600 >&2 & echo $!); echo $pid; sleep 600');
    onTestFinished(() => void process.kill(printed));
    stop();
    expect(await exited).toMatchObject({ stoppedBy: 'caller' });
  });

  test('stop can spare the descendants', async () => {
    const { printed, stop, exited } = await startScript('sleep 600 >&- 2>&- & echo $!; wait', {
      sparesDescendants: true,
    });
    onTestFinished(() => void process.kill(printed));
    stop();
    await exited;
    expect(statOf(printed)).toBeDefined();
  });

  test('a stop signal lets the program clean up', async () => {
    const script = 'trap "exit 7" TERM; echo 1; while :; do sleep 0.05; done';
    const { stop, exited } = await startScript(script, { stopSignal: 'SIGTERM' });
    stop();
    expect(await exited).toMatchObject({ code: 7, stoppedBy: 'caller' });
  });

  test('an interactive program gets Ctrl-C, and its parent waits for it', async () => {
    const script = 'trap "exit 9" INT; echo 1; while :; do sleep 0.05; done';
    const source = `
      import { runInteractive } from ${JSON.stringify(new URL('./start-program.ts', import.meta.url).href)};
      process.exitCode = (await runInteractive('sh', ['-c', ${JSON.stringify(script)}])).code;`;
    const parent = startProgram(process.execPath, ['--input-type=module', '-e', source], {
      timeoutMs,
      hasOwnGroup: true,
    });
    onTestFinished(() => parent.stop());
    await once(parent.child.stdout!, 'data');
    process.kill(-parent.child.pid!, 'SIGINT');
    expect(await parent.exited).toMatchObject({ code: 9 });
  });
});

describe.runIf(isLinux)('a program that has exited with 0 when its timeout passes', () => {
  /** Fakes only the runner's timers, so that the test decides when the timeout passes. */
  function holdTimers(): void {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval'] });
    onTestFinished(() => void vi.useRealTimers());
  }

  async function passTime(): Promise<void> {
    for (let turn = 0; turn < 5; turn++) {
      vi.advanceTimersByTime(timeoutMs);
      await new Promise((resolve) => setImmediate(resolve));
    }
  }

  test('has succeeded, and its daemon lives on, even if the exit was not noticed yet', async () => {
    holdTimers();
    const { child, printed, exited } = await startScript('sleep 600 & echo $!; read go', {
      hasOwnGroup: true,
      stdio: 'pipe',
    });
    onTestFinished(() => void (statOf(printed) && process.kill(printed)));
    // Real timers also fire after the event loop's check phase, and before it polls again.
    await new Promise((resolve) => setImmediate(resolve));
    child.stdin!.write('\n');
    // Blocks the event loop until the program has exited.
    while (statOf(child.pid!));
    await passTime();
    expect(await exited).toMatchObject({ code: 0, stoppedBy: undefined });
    expect(statOf(printed)).toBeDefined();
  });

  test('keeps its output for a slow reader', async () => {
    holdTimers();
    const { child, exited } = startProgram('head', ['-c', '20000', '/dev/zero'], { timeoutMs });
    child.stdout!.on('readable', () => undefined);
    await once(child, 'exit');
    await passTime();
    expect((await text(child.stdout!)).length).toBe(20_000);
    expect(await exited).toMatchObject({ code: 0, stoppedBy: undefined });
  });
});
