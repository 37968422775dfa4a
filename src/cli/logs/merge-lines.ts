/** Merges the lines of several logs by time. Pure. */

export interface TimedLine {
  /** RFC 3339 with nine fractional digits, so that times sort as strings. */
  readonly time: string;
  readonly from: string;
  readonly text: string;
}

/** Each log must be sorted. Only one line of each is held in memory. */
export async function* mergeLines(logs: readonly AsyncIterator<TimedLine>[]): AsyncGenerator<TimedLine> {
  const heads = (await Promise.all(logs.map((log) => headOf(log)))).filter((head) => head !== undefined);
  while (heads.length > 0) {
    let first = 0;
    for (let i = 1; i < heads.length; i++) if (heads[i]!.line.time < heads[first]!.line.time) first = i;
    const { log, line } = heads[first]!;
    yield line;
    const next = await headOf(log);
    if (next) heads[first] = next;
    else heads.splice(first, 1);
  }
}

interface Head {
  readonly log: AsyncIterator<TimedLine>;
  readonly line: TimedLine;
}

async function headOf(log: AsyncIterator<TimedLine>): Promise<Head | undefined> {
  const { done, value } = await log.next();
  return done ? undefined : { log, line: value };
}

/** Parses a line with a timestamp as the API prints it: `2026-01-02T03:04:05.1Z the text`. */
export function parseTimedLine(line: string, from: string): TimedLine {
  const space = line.indexOf(' ');
  const time = space < 0 ? line : line.slice(0, space);
  return { time: evenTime(time), from, text: space < 0 ? '' : line.slice(space + 1) };
}

/** Pads the fraction, because runtimes omit trailing zeros. */
function evenTime(time: string): string {
  const [seconds = '', fraction = ''] = time.replace('Z', '').split('.');
  return `${seconds}.${fraction.padEnd(9, '0')}Z`;
}
