import { afterEach, expect, test, vi } from 'vitest';
import { attemptLog } from './attempt-log.ts';
import type { Attempt } from './attempts.ts';

afterEach(() => vi.unstubAllGlobals());

const attempt: Attempt = {
  ...{ id: 'u/c/1', containerId: 'u/c', namespace: 'n', pod: 'p', container: 'c' },
  restarts: 0,
  isRunning: true,
};
const line = (second: number) => `2026-01-02T03:04:0${second}.5Z line ${second}\n`;

/** Stubs `fetch` to return these responses in order. Returns the query of each request. */
function answer(...answers: readonly (Response | Error)[]): URLSearchParams[] {
  const asked: URLSearchParams[] = [];
  vi.stubGlobal('fetch', async (path: string) => {
    const next = answers[asked.push(new URLSearchParams(path.split('?')[1])) - 1];
    if (next instanceof Response) return next;
    throw next ?? new Error('asked too often');
  });
  return asked;
}

/** Returns a streaming response that fails after `text` unless `whole` is true. */
function streamed(text: string, whole = true): Response {
  const body = new ReadableStream({
    start: (controller) => controller.enqueue(new TextEncoder().encode(text)),
    pull: (controller) => (whole ? controller.close() : controller.error(new TypeError('network error'))),
  });
  return new Response(body);
}

async function read(now: () => Attempt | undefined): Promise<string[]> {
  const options = { attempt, beginning: { tailLines: 9 }, previous: false, note: '', onCutOff: () => undefined };
  const texts: string[] = [];
  for await (const lines of attemptLog({ ...options, now, signal: new AbortController().signal }))
    texts.push(...lines.map(({ text }) => text));
  return texts;
}

test('a connection that breaks in the middle of a line neither loses nor duplicates lines', async () => {
  let isRunning = true;
  const asked = answer(
    streamed(line(1) + line(2) + line(3).slice(0, 26), false),
    new TypeError('nobody answers'),
    streamed(line(2) + line(3)),
    streamed(line(3) + line(4)),
  );
  const texts = read(() => {
    isRunning = asked.length < 4;
    return { ...attempt, isRunning };
  });
  expect(await texts).toEqual(['line 1', 'line 2', 'line 3', 'line 4']);
  expect(asked.map((query) => query.get('sinceTime') ?? query.get('tailLines'))).toEqual([
    '9',
    '2026-01-02T03:04:02.500Z',
    '2026-01-02T03:04:02.500Z',
    '2026-01-02T03:04:03.500Z',
  ]);
});

test('if the container has restarted meanwhile, the rest is read from the previous log', async () => {
  const asked = answer(streamed(line(1), false), streamed(line(1) + line(2)));
  expect(await read(() => (asked.length === 0 ? attempt : undefined))).toEqual(['line 1', 'line 2']);
  expect(asked.map((query) => [query.get('previous'), query.get('follow')])).toEqual([
    [null, 'true'],
    ['true', null],
  ]);
});

test('when the pod was deleted, its log comes from the node that still has it', async () => {
  const kept = { node: 'node-1', id: 'n_p_u_1', namespace: 'n', name: 'p', containers: ['c'], removedAtMs: 1 };
  const answers: Record<string, () => Response> = {
    '/api/v1/namespaces/n/pods/p/log': () => new Response('{"message":"no such pod"}', { status: 404 }),
    '/trimast/logs/removed': () =>
      Response.json({
        items: [
          { ...kept, uid: 'later' },
          { ...kept, uid: 'u' },
        ],
      }),
    '/trimast/logs/removed/node-1/n_p_u_1/c': () => streamed(line(1)),
  };
  vi.stubGlobal('fetch', async (path: string) => answers[path.split('?')[0]!]!());
  expect(await read(() => attempt)).toEqual(['line 1']);
  answers['/trimast/logs/removed'] = () => Response.json({ items: [] });
  await expect(read(() => attempt)).rejects.toThrow('no such pod');
});

test("a rejected request fails with the server's message", async () => {
  answer(new Response('{"message":"not for you"}', { status: 403 }));
  await expect(read(() => attempt)).rejects.toThrow('not for you');
});
