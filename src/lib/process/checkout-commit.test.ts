import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { checkoutCommit } from './checkout-commit.ts';

let root: string;
const git = (...args: string[]) =>
  execFileSync('git', ['-C', root, '-c', 'user.name=Test', '-c', 'user.email=test@example.com', ...args], {
    encoding: 'utf8',
    env: { PATH: process.env.PATH },
    stdio: 'pipe',
  }).trim();

function commit(message: string): string {
  git('commit', '--allow-empty', '-m', message);
  return git('rev-parse', 'HEAD');
}

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'trimast-commit-'));
  git('init');
});
afterEach(() => rmSync(root, { recursive: true }));

test('finds the commit of a branch, a packed branch and a detached HEAD', () => {
  const first = commit('first');
  expect(checkoutCommit(root)).toBe(first);
  git('pack-refs', '--all');
  expect(checkoutCommit(root)).toBe(first);
  const second = commit('second');
  expect(checkoutCommit(root)).toBe(second);
  git('checkout', '--detach', first);
  expect(checkoutCommit(root)).toBe(first);
});

test('finds the commit of a linked worktree, and not that of the main one', () => {
  const first = commit('first');
  git('worktree', 'add', 'linked');
  commit('second');
  expect(checkoutCommit(join(root, 'linked'))).toBe(first);
});

test("reports no commit for an empty repository, or for an installation inside another project's checkout", () => {
  expect(checkoutCommit(root)).toBeUndefined();
  commit('first');
  mkdirSync(join(root, 'installed'));
  expect(checkoutCommit(join(root, 'installed'))).toBeUndefined();
});
