import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { LogFormat, LogPipelineSpec } from '../../api/log-pipelines/types.ts';
import type { LogRecord, LogSource } from '../record.ts';
import { type CriLine, forEachLine, TimeReader } from './cri-lines.ts';
import { EventJoiner } from './event-joiner.ts';
import { parseLogfmt } from './logfmt.ts';
import { forEachPlainLine } from './plain-lines.ts';
import { transformation } from './transform.ts';

const source: LogSource = { kind: 'container', node: 'n', labels: {}, annotations: {} };
const time = '2026-01-02T03:04:05.000000007Z';

function linesOf(text: string): CriLine[] {
  const lines: CriLine[] = [];
  forEachLine(Buffer.from(text), 0, new TimeReader(), (line) => lines.push({ ...line }));
  return lines;
}

/** Returns the records sent for a file with these lines. */
function sent(
  parse: NonNullable<LogPipelineSpec['parse']>,
  lines: readonly string[],
  more: Partial<LogPipelineSpec> = {},
): LogRecord[] {
  const { lines: rule, of } = transformation({ parse, output: { type: 'x' }, ...more });
  const records: LogRecord[] = [];
  const transform = of(source);
  const joiner = new EventJoiner(rule, (event) => {
    const record = transform(event, String(event.offset));
    if (record) records.push(record);
  });
  const file = lines.map((line) => `${time} stdout F ${line}\n`).join('');
  forEachLine(Buffer.from(file), 0, new TimeReader(), (line) => joiner.push('f', line));
  joiner.flush(true);
  return records;
}

const textsOf = (format: LogFormat, text: string) => sent({ format }, text.split('\n')).map((record) => record.text);

describe('forEachLine', () => {
  it('reads time, stream, tag and text, including non-ASCII text', () => {
    const text = `${time} stdout F one\n2026-01-02T05:04:05.5+02:00 stderr P zwölf €\nno CRI line\n${time} stdout F:x \n`;
    const base = BigInt(Date.parse('2026-01-02T03:04:05Z')) * 1_000_000n;
    expect(linesOf(text).map(({ timeNs, stream, partial, text }) => [timeNs - base, stream, partial, text])).toEqual([
      [7n, 'stdout', false, 'one'],
      [500_000_000n, 'stderr', true, 'zwölf €'],
      [500_000_000n, '', false, 'no CRI line'],
      [7n, 'stdout', false, ''],
    ]);
  });

  it('reports the byte offset of every line', () => {
    const line = fc.string({ unit: 'binary' }).map((text) => text.replaceAll('\n', ' '));
    fc.assert(
      fc.property(fc.array(line), (texts) => {
        const file = texts.map((text) => `${time} stderr F ${text}\n`).join('');
        const found = linesOf(file);
        const ends = [0, ...found.map(({ end }) => end)].slice(0, -1);
        const expected = texts.map((text, i) => [ends[i], Buffer.from(text).toString()]);
        expect(found.map(({ offset, text }) => [offset, text])).toEqual(expected);
      }),
      { seed: 7, numRuns: 100 },
    );
  });
});

describe('EventJoiner', () => {
  it('joins partial lines per stream, and reports where unfinished events begin', () => {
    const events: string[] = [];
    const joiner = new EventJoiner(undefined, ({ text }) => events.push(text));
    const lines = linesOf(
      `${time} stdout P one, \n${time} stderr P three, \n${time} stderr F four\n${time} stdout P two\n${time} stdout F \n`,
    );
    for (const line of lines.slice(0, 3)) joiner.push('f', line);
    expect(joiner.unfinishedFrom('f', 'stdout')).toBe(0);
    expect(joiner.unfinishedFrom('f', 'stderr')).toBeUndefined();
    for (const line of lines.slice(3)) joiner.push('f', line);
    expect(events).toEqual(['three, four', 'one, two']);
  });

  it.each(['ä', '€', '😀'])('reassembles %s wherever the runtime split it', (character) => {
    const bytes = Buffer.from(character);
    for (let cut = 1; cut < bytes.length; cut++) {
      const events: string[] = [];
      const joiner = new EventJoiner(undefined, ({ text }) => events.push(text));
      const pieces = [`${time} stdout P ä`, bytes.subarray(0, cut), `\n${time} stdout F `, bytes.subarray(cut), 'ä\n'];
      const file = Buffer.concat(pieces.map((piece) => (typeof piece === 'string' ? Buffer.from(piece) : piece)));
      forEachLine(file, 0, new TimeReader(), (line) => joiner.push('f', line));
      expect(events).toEqual([`ä${character}ä`]);
    }
  });

  it.each(['x', 'ä'])(
    'splits a 640 KiB unterminated line of %s into events within the size limit, without loss',
    (letter) => {
      const piece = letter.repeat((16 * 1024) / Buffer.byteLength(letter));
      const events: string[] = [];
      const joiner = new EventJoiner(undefined, ({ text }) => events.push(text));
      for (const line of linesOf(`${time} stdout P ${piece}\n`.repeat(40))) joiner.push('f', line);
      joiner.flush(true);
      expect(events.join('')).toHaveLength(40 * piece.length);
      // 256 KiB is Loki's default `max_line_size`.
      expect(Math.max(...events.map((text) => Buffer.byteLength(text)))).toBeLessThanOrEqual(256 * 1024);
    },
  );

  it('loses no text when the last part of a line takes the event over the size limit', () => {
    const piece = 'x'.repeat(16 * 1024);
    for (let pieces = 13; pieces < 18; pieces++) {
      const events: string[] = [];
      const joiner = new EventJoiner(undefined, ({ text }) => events.push(text));
      const lines = `${time} stdout P ${piece}\n`.repeat(pieces);
      for (const line of linesOf(`${lines}${time} stdout F ${piece}\n${time} stdout F next\n`)) joiner.push('f', line);
      expect(events.join('')).toBe(`${piece.repeat(pieces + 1)}next`);
    }
  });

  it('neither loses nor adds text in the text, java, python, go and nodejs formats', () => {
    const part = fc.constantFrom(
      ...[
        '',
        'plain',
        '\tat a.b(C.java:3)',
        'Caused by: x',
        'Traceback (most recent call last):',
        '  File "x"',
        'E: y',
      ],
      ...[
        'panic: z',
        'goroutine 1 [running]:',
        'main.f(0x1)',
        '/app/x.js:3',
        'throw 1',
        '^',
        '    at x {',
        "  a: 'b'",
        '}',
      ],
    );
    fc.assert(
      fc.property(
        fc.array(part),
        fc.constantFrom<LogFormat>('text', 'java', 'python', 'go', 'nodejs'),
        (lines, format) => {
          expect(lines.length === 0 ? '' : textsOf(format, lines.join('\n')).join('\n')).toBe(lines.join('\n'));
        },
      ),
      { seed: 7, numRuns: 300 },
    );
  });
});

const traces: Partial<Record<LogFormat, string>> = {
  java: `java.lang.IllegalStateException: no
\tat shop.Cart.add(Cart.java:12)
\tSuppressed: java.io.IOException: x
\t\t... 3 more
Caused by: java.lang.NullPointerException
\tat shop.Cart.<init>(Cart.java:3)`,
  python: `Traceback (most recent call last):
  File "a.py", line 1, in <module>
    f()
KeyError: 'x'

During handling of the above exception, another exception occurred:

Traceback (most recent call last):
  File "a.py", line 3, in <module>
ValueError: y`,
  go: `panic: runtime error: index out of range [3]
[signal SIGSEGV: segmentation violation]

goroutine 1 [running]:
main.(*Cart).add(0x1, {0x2, 0x3})
\t/src/cart.go:3 +0x1d
created by main.main in goroutine 1
exit status 2`,
  nodejs: `/app/cart.js:3
  throw new Error('no');
  ^

Error: no
    at add (/app/cart.js:3:9) {
  code: 'NO',
}`,
};

describe('stack traces', () => {
  it.each(Object.entries(traces))('%s: a trace becomes one event, separate from its neighbors', (format, trace) => {
    expect(textsOf(format as LogFormat, `before\n${trace}\nafter this`)).toEqual(['before', trace, 'after this']);
  });

  it('are grouped by a custom firstLine pattern', () => {
    const records = sent({ firstLine: '^\\d{4}-' }, ['2026-01 one', ' more', 'and more', '2026-02 two']);
    expect(records.map(({ text }) => text)).toEqual(['2026-01 one\n more\nand more', '2026-02 two']);
  });
});

describe('formats', () => {
  it('json, logfmt and regex extract fields, and other lines stay text', () => {
    const one = (parse: NonNullable<LogPipelineSpec['parse']>, line: string) =>
      sent(parse, [line]).map(({ text, fields }) => ({ text, fields }))[0];
    expect(one({ format: 'json' }, '{"a":{"b":1}}')).toEqual({ text: '', fields: { a: { b: 1 } } });
    expect(one({ format: 'json' }, '{"a":')).toEqual({ text: '{"a":', fields: {} });
    expect(one({ format: 'logfmt' }, 'level=info msg="it \\"runs\\"" ok took=')).toEqual({
      text: '',
      fields: { level: 'info', msg: 'it "runs"', ok: true, took: '' },
    });
    expect(one({ format: 'logfmt' }, 'just words')).toEqual({ text: 'just words', fields: {} });
    const pattern = '^(?P<verb>\\w+) (?P<path>\\S+)(?: (?P<rest>.*))?$';
    expect(one({ format: 'regex', pattern }, 'GET /x')).toEqual({ text: '', fields: { verb: 'GET', path: '/x' } });
  });

  it('logfmt parses printed fields back to the same values', () => {
    const name = fc.stringMatching(/^[a-z_.]{1,8}$/);
    fc.assert(
      fc.property(fc.dictionary(name, fc.string(), { minKeys: 1 }), (fields) => {
        const text = Object.entries(fields).map(([key, value]) => `${key}=${JSON.stringify(value)}`);
        expect(parseLogfmt(text.join(' '))?.fields).toEqual({ ...fields });
      }),
      { seed: 7, numRuns: 200 },
    );
  });
});

describe('rules', () => {
  const json = (value: object, rules: NonNullable<LogPipelineSpec['rules']>) =>
    sent({ format: 'json' }, [JSON.stringify(value)], { rules })[0]?.fields;

  it('drop, mask and rename fields, including nested ones', () => {
    const event = { user: { name: 'a', password: 'b' }, card: 411, msg: 'card 4111, $1' };
    expect(
      json(event, [
        { drop: 'user.password' },
        { mask: { pattern: '\\d{4}', with: '$0' } },
        { mask: { pattern: '\\d+', field: 'card' } },
        { rename: { from: 'msg', to: 'message' } },
      ]),
    ).toEqual({ user: { name: 'a' }, card: '***', message: 'card $0, $1' });
  });

  it('discard events by field or text', () => {
    expect(json({ level: 'debug' }, [{ discard: { field: 'level', pattern: '^debug$' } }])).toBeUndefined();
    expect(json({ level: 'info' }, [{ discard: { field: 'level', pattern: '^debug$' } }])).toEqual({ level: 'info' });
    expect(sent({}, ['GET /healthz'], { rules: [{ discard: { pattern: '/healthz' } }] })).toEqual([]);
  });

  it('remove a dropped field, and leave unrelated fields unchanged', () => {
    const fields = fc.dictionary(fc.constantFrom('a', 'b', 'a.b', '__proto__', 'constructor'), fc.jsonValue());
    fc.assert(
      fc.property(fields, fc.constantFrom('a', 'b', 'a.b', '__proto__'), (value, path) => {
        const given = json(value, [])!;
        const left = json(given, [{ drop: path }]) ?? {};
        expect(Object.hasOwn(left, path)).toBe(false);
        for (const name of Object.keys(given)) {
          if (name === path || path.startsWith(`${name}.`) || name.startsWith(`${path}.`)) continue;
          expect(Object.getOwnPropertyDescriptor(left, name)?.value).toEqual(
            Object.getOwnPropertyDescriptor(given, name)?.value,
          );
        }
      }),
      { seed: 7, numRuns: 200 },
    );
  });
});

describe('content', () => {
  const card = '4111111111111111';
  const rules = [{ mask: { pattern: '\\b\\d{16}\\b' } }, { drop: 'request.headers.cookie' }];

  it.each<[LogFormat, string]>([
    ['json', `{"card":${card},"list":[${card}],"${card}":1}`],
    ['logfmt', `charging card ${card} amount=5`],
    ['logfmt', `\x1b[36mcard\x1b[0m=\x1b[31m${card}\x1b[0m was charged`],
    ['text', `charging \x1b[31m${card}\x1b[0m`],
    ['json', '\ufeff{"request":{"headers.cookie.session":"secret"},"request":{"headers":{"cookie":"secret"}}}'],
    ['logfmt', 'a request came request.headers.cookie=secret'],
    ['json', '{"request.headers":{"cookie":"secret"},"request":[{"headers.cookie":"secret"}]}'],
    ['json', '{"request.headers.cookie":"secret","request":{"headers":{"cookie":"secret"}}}'],
  ])('rules leave no secret in the %s line %s', (format, line) => {
    const { text, fields } = sent({ format }, [line], { rules })[0]!;
    expect(JSON.stringify([text, fields])).not.toMatch(/4111|secret/);
  });

  it('a line that is only partly parsed into fields keeps its text', () => {
    const text = 'try and try again n=1 n=2';
    expect(sent({ format: 'logfmt' }, [text])).toMatchObject([{ text, fields: { n: ['1', '2'] } }]);
    const regex = { format: 'regex', pattern: '^(?P<verb>\\w+) (?P<path>\\S+)' } as const;
    expect(sent(regex, [text])).toMatchObject([{ text, fields: { verb: 'try' } }]);
    expect(sent(regex, [text], { rules: [{ drop: 'path' }] })).toMatchObject([{ text: 'try again n=1 n=2' }]);
  });

  it('text that a pattern matches outside its groups is kept', () => {
    const regex = { format: 'regex', pattern: '^(?P<level>\\w+): (?P<user>@\\w+)?.*$' } as const;
    const text = 'error: disk full';
    expect(sent(regex, [text])).toMatchObject([{ text, fields: { level: 'error' } }]);
    expect(sent(regex, ['error: @bob left'], { rules: [{ drop: 'user' }] })).toMatchObject([{ text: 'left' }]);
  });

  it('color codes do not become part of field names', () => {
    const [record] = sent({ format: 'logfmt' }, ['\x1b[36mINFO\x1b[0m started \x1b[36mport\x1b[0m=80']);
    expect(record!.fields).toEqual({ port: '80' });
  });

  it('a repeated JSON key keeps all its values, and a number that a double cannot hold is kept as a string', () => {
    const line = '{"msg":"a", "o":{"k" :1,"k":[2]},"msg":"b\\":","pi":3.14159265358979323846,"huge":1e400,"f":0.1}';
    expect(sent({ format: 'json' }, [line])[0]!.fields).toEqual({
      ...{ msg: ['a', 'b":'], o: { k: [1, [2]] } },
      ...{ pi: '3.14159265358979323846', huge: '1e400', f: 0.1 },
    });
  });

  it('a line with a repeated key, which needs the exact JSON parser, yields the same other values as JSON.parse', () => {
    const isOrdinary = (value: unknown) => !/\d{16}/.test(JSON.stringify(value));
    fc.assert(
      fc.property(fc.jsonValue().filter(isOrdinary), (value) => {
        const line = `{"n":1, "n":2, "v":${JSON.stringify(value, null, '\t').replaceAll('\n', ' ')}}`;
        expect(sent({ format: 'json' }, [line])[0]!.fields).toEqual({
          n: [1, 2],
          v: JSON.parse(JSON.stringify(value)),
        });
      }),
      { seed: 7, numRuns: 200 },
    );
  });

  it('a discard rule matches fields inside list items', () => {
    const discard = { field: 'items.level', pattern: '^debug$' };
    expect(sent({ format: 'json' }, ['{"items":[{"level":"debug"}]}'], { rules: [{ discard }] })).toEqual([]);
  });

  it('bytes that are not UTF-8 are read as Latin-1', () => {
    const line = Buffer.concat([Buffer.from('Müller café ', 'latin1'), Buffer.from('€😀\n')]);
    const texts: string[] = [];
    forEachLine(Buffer.concat([Buffer.from(`${time} stdout F `), line]), 0, new TimeReader(), ({ text }) =>
      texts.push(text),
    );
    forEachPlainLine(line, 0, 0n, ({ text }) => texts.push(text));
    expect(texts).toEqual(['Müller café €😀', 'Müller café €😀']);
  });

  it('large integers keep their digits, and deep nesting becomes text', () => {
    const line = `{"id":1234567890123456789,"n":1.5e30,"s":"[\\"","deep":${'['.repeat(7_000)}${']'.repeat(7_000)}}`;
    const { fields } = sent({ format: 'json' }, [line])[0]!;
    expect([fields.id, fields.n, fields.s]).toEqual(['1234567890123456789', 1.5e30, '["']);
    expect(JSON.stringify(fields.deep)).toMatch(/^\[{31}"\[{6969}\]{6969}"\]{31}$/);
  });

  const [thenMs, nowMs] = [Date.parse('2026-01-02T03:04:05Z'), Date.parse('2026-01-03T00:00:00Z')];
  it.each([
    [`{"time":${thenMs / 1000}}`, thenMs],
    [`{"time":${thenMs}}`, thenMs],
    [`{"time":${thenMs}000}`, thenMs],
    ['2026-01-02 12:04:05 +0900 started', thenMs],
    ['2026-01-02 12:04:05,250 +0900 started', thenMs + 250],
    ['{"time":12}', nowMs],
    ['{"time":1500000000}', nowMs],
    ['{"time":"Dec 27 10:00:00"}', nowMs],
    ['{"time":"0001-01-01T00:00:00Z"}', nowMs],
    ['9999-01-01T00:00:00Z', nowMs],
  ])('the line %s of a node file gets a plausible timestamp', (line, expectedMs) => {
    const times: bigint[] = [];
    forEachPlainLine(Buffer.from(line), 0, BigInt(nowMs) * 1_000_000n, ({ timeNs }) => times.push(timeNs));
    expect(times).toEqual([BigInt(expectedMs) * 1_000_000n]);
  });
});
