import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { brokenReferences } from './check-docs.ts';

test('reports missing pages, anchors and source paths, and nothing else', () => {
  const root = mkdtempSync(join(tmpdir(), 'check-docs-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  for (const directory of ['docs', 'src']) mkdirSync(join(root, directory));
  const [page, missing] = [join('docs', 'a.md'), join('docs', 'b.md')];
  const good = '[a](a.md#one-two) [b](https://example.com/c.md) `src/a.ts`';
  writeFileSync(join(root, page), `# One (two)\n${good}\n[c](b.md) [d](#three) \`src/b.ts\`\n`);
  writeFileSync(join(root, 'src/a.ts'), `// ${page} ../${missing} https://example.com/${missing}\n`);
  const expected = [`${page}: b.md`, `${page}: #three`, `${page}: src/b.ts`, `src/a.ts: ${missing}`];
  expect(brokenReferences(root, { sourcePaths: true })).toEqual(expected.map((one) => `${one} does not exist`));
});
