import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { forwardIPv6 } from './forward-ipv6.ts';

test('links that accept router advertisements keep accepting them, and no other link starts to', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'forward-'));
  try {
    const links = {
      all: { accept_ra: '0', forwarding: '0' },
      accepts: { accept_ra: '1', forwarding: '0' },
      refuses: { accept_ra: '0', forwarding: '0' },
      // With accept_ra=1, a forwarding link ignores router advertisements.
      forwards: { accept_ra: '1', forwarding: '1' },
    };
    for (const [link, settings] of Object.entries(links)) {
      mkdirSync(join(dir, link));
      for (const [name, value] of Object.entries(settings)) writeFileSync(join(dir, link, name), `${value}\n`);
    }
    await forwardIPv6(dir);
    const accepts = (link: string) => readFileSync(join(dir, link, 'accept_ra'), 'utf8').trim();
    expect(Object.keys(links).map(accepts)).toEqual(['0', '2', '0', '1']);
    expect(readFileSync(join(dir, 'all/forwarding'), 'utf8')).toBe('1');
  } finally {
    rmSync(dir, { recursive: true });
  }
});
