/** @deprecated A released import path. src/lib/runtime-tuning tunes the runtime. */
const minResidentKib = 256;

export interface Mapping {
  readonly start: bigint;
  readonly end: bigint;
}

/** Returns the large, read-only, unmodified file mappings in the text of a `/proc/PID/smaps`. */
export function cleanFileMappings(smaps: string): Mapping[] {
  return smaps.split(/\n(?=[\da-f]+-[\da-f]+ )/).flatMap((text) => {
    const head = /^([\da-f]+)-([\da-f]+) r-[x-]p \S+ \S+ \d+ +\//.exec(text);
    const kibOf = (field: string) => Number(new RegExp(`^${field}: +(\\d+) kB`, 'm').exec(text)?.[1] ?? Number.NaN);
    if (!head || kibOf('Anonymous') !== 0 || !(kibOf('Rss') >= minResidentKib)) return [];
    return [{ start: BigInt(`0x${head[1]}`), end: BigInt(`0x${head[2]}`) }];
  });
}

/** Does nothing. It only dropped pages that the kernel reclaims when it needs them. */
export function releaseFilePages(): void {}
