import { expect, test } from 'vitest';
import { ApiError } from '../../api/status.ts';
import { Progress } from '../progress.ts';
import { upgradeWorkers } from './upgrade-workers.ts';

/**
 * A fake API with nodes. Each agent responds a few more times before it exits, and then as the new version unless it is
 * broken.
 */
function workers(names: readonly string[], { broken, unready }: { broken?: string; unready?: string }) {
  const calls: string[] = [];
  const left = new Map<string, number>();
  const api = {
    async send({ method, path }: { method: string; path: string }) {
      const [, name = ''] = /nodes\/([^/]+)\/proxy/.exec(path) ?? [];
      if (name === '') {
        const items = names.map((one) => ({
          metadata: { name: one },
          status: { conditions: [{ type: 'Ready', status: one === unready ? 'False' : 'True' }] },
        }));
        return Buffer.from(JSON.stringify({ items }));
      }
      if (method === 'POST') {
        calls.push(name);
        left.set(name, 2);
      }
      const questions = left.get(name)!;
      left.set(name, questions - 1);
      if (questions <= 0 && name === broken) throw new Error('connection refused');
      const isOld = questions > 0;
      const version = isOld ? '1.0' : '1.1';
      return Buffer.from(
        JSON.stringify({ restarts: method === 'POST', version, installedVersion: '1.1', beganMs: +isOld }),
      );
    },
  };
  return { api, calls, isOld: (name: string) => (left.get(name) ?? 1) >= 0 };
}

const lines: string[] = [];
class Heard extends Progress {
  override line(text: string): void {
    lines.push(text.replace(/^ *[\d.]+ s +/, ''));
  }
}

test('restarts the Ready workers in order, and skips a worker that is not Ready', async () => {
  lines.length = 0;
  const { api, calls, isOld } = workers(['a', 'b', 'c'], { unready: 'b' });
  const skipped: string[] = [];
  await upgradeWorkers(api, { all: false, timeoutMs: 10_000, onSkip: (node) => skipped.push(node) }, new Heard());
  expect(skipped).toEqual(['b']);
  expect(calls).toEqual(['a', 'c']);
  expect(isOld('a')).toBe(false);
  expect(lines).toEqual([
    'agent a runs 1.1, before 1.0',
    'agent b is not Ready: left alone',
    'agent c runs 1.1, before 1.0',
  ]);
});

test('does not restart a worker that could not start again, and reports why', async () => {
  const { api, calls } = workers(['a', 'b'], {});
  const refusing = {
    async send(request: { method: string; path: string }) {
      if (request.method === 'POST') throw new ApiError('Conflict', 'it would not start again: agent.json: no masters');
      return api.send(request);
    },
  };
  await expect(upgradeWorkers(refusing, { all: false, timeoutMs: 600 }, new Heard())).rejects.toThrow(
    'a was not restarted: it would not start again: agent.json: no masters. Fix that',
  );
  expect(calls).toEqual([]);
});

test('stops at a worker that does not come back, and points to its log', async () => {
  const { api, calls } = workers(['a', 'b'], { broken: 'a' });
  await expect(upgradeWorkers(api, { all: false, timeoutMs: 600 }, new Heard())).rejects.toThrow(
    /stopped after a was told to restart: a does not answer .*connection refused.*trimast-agent.*run "trimast upgrade" again/,
  );
  expect(calls).toEqual(['a']);
});
