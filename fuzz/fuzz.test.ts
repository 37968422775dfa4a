/** Replays the corpus, and sends a few hundred requests from fixed seeds. `fuzz/main.ts` runs longer sessions. */
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import type { PkiDirectory } from '../src/pki/pki-directory.ts';
import { createPki, startInProcess } from './in-process.ts';
import { replay } from './replay.ts';
import { runSession } from './session.ts';
import type { CorpusEntry } from './types.ts';

vi.setConfig({ testTimeout: 120_000 });

let folder: string;
let pki: PkiDirectory;

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'trimast-fuzz-'));
  pki = await createPki(folder);
}, 60_000);

afterAll(() => rmSync(folder, { recursive: true, force: true }));

const corpus = new URL('./corpus/', import.meta.url);

for (const file of readdirSync(corpus)) {
  const entry: CorpusEntry = JSON.parse(readFileSync(new URL(file, corpus), 'utf8'));
  it(`${file}: ${entry.about}`, async () => {
    const target = await startInProcess(pki);
    try {
      expect(await replay(target, entry.requests)).toEqual([]);
    } finally {
      await target.close();
    }
  });
}

it('300 generated requests violate no invariant', async () => {
  const target = await startInProcess(pki);
  try {
    const definitions = () => target.definitions();
    const { findings, statuses } = await runSession({ target, definitions, seed: 1, requests: 300 });
    expect(findings).toEqual([]);
    // Some requests must be valid enough to reach the store.
    expect(statuses.get(201)).toBeGreaterThan(0);
    expect(statuses.get(200)).toBeGreaterThan(0);
  } finally {
    await target.close();
  }
});

it('the same seed gives the same sequence of case kinds and status codes', async () => {
  const first: string[] = [];
  for (let run = 0; run < 2; run++) {
    const target = await startInProcess(pki);
    const definitions = () => target.definitions();
    const seen: string[] = [];
    const onStep = (_: number, { kind }: { kind: string }, answer: { status: number }) =>
      seen.push(`${kind} ${answer.status}`);
    await runSession({ target, definitions, seed: 5, requests: 40, onStep });
    await target.close();
    if (run === 0) first.push(...seen);
    else expect(seen).toEqual(first);
  }
});
