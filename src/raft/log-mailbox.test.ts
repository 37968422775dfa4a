import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { allocateMailbox, MailboxReceiver, MailboxSender } from './log-mailbox.ts';
import { RocksLogStorage } from './rocks-log-storage.ts';

const job = { sync: true, operations: [] };

/**
 * Runs both ends in one thread. Blocking waits return at once, as if notified; `wake` resolves the asynchronous ones.
 */
function mailbox(jobsBefore = 0) {
  const memory = allocateMailbox(64);
  new Int32Array(memory.controlWords).fill(jobsBefore);
  let waiting = Promise.withResolvers<string>();
  const futex = { wait: vi.fn(() => 'ok'), waitAsync: () => ({ value: waiting.promise }), notify: () => 0 };
  const unexpected = () => expect.unreachable();
  return {
    futex,
    sender: new MailboxSender(memory, { futex, sendLarge: unexpected, onError: unexpected }),
    receiver: new MailboxReceiver(memory, futex, unexpected),
    async wake() {
      waiting.resolve('ok');
      waiting = Promise.withResolvers();
      await nextTurn();
    },
  };
}

test('a spurious wake-up does not complete a job', async () => {
  const { sender, receiver, wake } = mailbox();
  let done = 0;
  for (let count = 0; count < 50; count++) {
    sender.submit(job, () => done++);
    await wake();
    expect(done).toBe(count);
    receiver.take();
    expect(receiver.poll()).toBeUndefined();
    receiver.answer();
    await wake();
    expect(done).toBe(count + 1);
  }
});

test.each([
  [false, 1],
  [true, 0],
])('on a fast disk, a small job with nonBlocking=%s blocks the thread %d times', async (nonBlocking, waits) => {
  const now = vi.spyOn(performance, 'now').mockReturnValue(0);
  onTestFinished(() => now.mockRestore());
  const { futex, sender, receiver, wake } = mailbox();
  let done = 0;
  for (let count = 0; count < 2; count++) {
    sender.submit({ ...job, nonBlocking }, () => done++);
    receiver.take();
    receiver.answer();
    await wake();
  }
  expect([done, futex.wait.mock.calls.length]).toEqual([2, waits]);
});

test.each([2 ** 31, 2 ** 32])('job numbers and `settled` keep ascending past %d', async (limit) => {
  const { sender, receiver, wake } = mailbox(limit - 3);
  for (let expected = limit - 2; expected < limit + 3; expected++) {
    const numbers: number[] = [];
    sender.submit(job, (number) => numbers.push(number));
    receiver.take();
    expect(sender.settled).toBe(expected - 1);
    receiver.settle();
    receiver.answer();
    await wake();
    expect([numbers, sender.settled]).toEqual([[expected], expected]);
  }
});

const writes = Number(process.env.TRIMAST_LOG_WRITES ?? 20_000);

test('with a writer thread that is delayed at random, no write is reported early and the log reopens', {
  timeout: 120_000 + writes,
}, async () => {
  const dir = mkdtempSync(join(tmpdir(), 'trimast-mailbox-'));
  const { notify } = Atomics;
  onTestFinished(() => {
    Atomics.notify = notify;
    rmSync(dir, { recursive: true, force: true });
  });
  let words: Int32Array = new Int32Array(0);
  Atomics.notify = (notified, index) => {
    words = notified as Int32Array;
    return notify(words, index);
  };
  const writerUrl = new URL('./testing/delayed-writer-thread.ts', import.meta.url);
  const open = () => RocksLogStorage.open(join(dir, 'log'), { clusterId: 'c', memberId: 1 }, { writerUrl });
  const command = Buffer.alloc(20, 1);
  let early = 0;
  let log = await open();
  for (let index = 1; index <= writes; index++) {
    const entries = [{ index, term: 1, kind: 'command', origin: 1, sequence: index, command } as const];
    await new Promise<void>((resolve) => {
      // Most writes are not synced, because the race needs a fast disk.
      log.write({ entries, sync: index % 500 === 0 }, () => {
        const [asked, answered] = [Atomics.load(words, 0), Atomics.load(words, 1)];
        if (answered !== asked) early++;
        resolve();
      });
    });
    if (index % 50_000 !== 0 && index !== writes) continue;
    await log.close();
    expect(early).toBe(0);
    log = await open();
    expect(log.lastIndex()).toBe(index);
    await new Promise<void>((resolve) => log.compact({ index, term: 1 }, index, resolve));
  }
  await log.close();
});
