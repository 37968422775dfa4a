import { describe, expect, it } from 'vitest';
import { type LogFormat, LogFormatter, maxLogLineBytes } from './log-line.ts';

const time = (second: number) => `2026-01-02T03:04:0${second}.123456789Z`;
const file = [
  `${time(1)} stdout F one`,
  `${time(2)} stderr P two, `,
  `${time(3)} stderr F its end`,
  `${time(4)} stdout F`,
  `${time(5)} stdout F:x  indented`,
  'no CRI line',
  ' stdout F neither',
  '',
].join('\n');

function print(text: string, format: Partial<LogFormat> = {}, blockBytes = text.length): string {
  const formatter = new LogFormatter({ timestamps: false, sinceMs: undefined, ...format });
  const bytes = Buffer.from(text);
  let printed = '';
  for (let at = 0; at < bytes.length; at += blockBytes) printed += formatter.push(bytes.subarray(at, at + blockBytes));
  return printed;
}

describe('LogFormatter', () => {
  it('prints messages and joins partial lines, whatever the size of the input blocks', () => {
    const expected = 'one\ntwo, its end\n\n indented\nno CRI line\n stdout F neither\n';
    for (const blockBytes of [1, 7, 64, 10_000]) expect(print(file, {}, blockBytes)).toBe(expected);
  });

  it('prints one timestamp per joined line', () => {
    const [one, two, four] = [time(1), time(2), time(4)];
    expect(print(file, { timestamps: true })).toMatch(`${one} one\n${two} two, its end\n${four} \n`);
  });

  it('omits lines before sinceMs', () => {
    expect(print(file, { sinceMs: Date.parse(time(4)) })).toBe('\n indented\nno CRI line\n stdout F neither\n');
  });

  it('buffers an unfinished line up to the size limit', () => {
    expect(print(`${time(1)} stdout F begun`)).toBe('');
    const endless = 'x'.repeat(maxLogLineBytes + 1);
    expect(print(endless)).toBe(`${endless}\n`);
  });
});
