/** Builds the record that notifies a receiver of lost lines. Pure. */
import type { Gap } from '../files/positions.ts';
import type { LogRecord } from '../record.ts';

/** `file` is the key of the file that contained the lines. */
export function gapRecord(file: string, { lines, from, to, source }: Gap): LogRecord {
  const count = `${lines} ${lines === 1 ? 'line' : 'lines'}`;
  return {
    source,
    id: `${source.podUid ?? ''}/${source.container ?? ''}/${file}/missing`,
    timeNs: BigInt(Date.parse(to) || 0) * 1_000_000n,
    stream: '',
    text: `${count} from ${from} to ${to} are missing: the node could not keep them until they could be sent`,
    fields: { missingLines: lines, missingFrom: from, missingTo: to },
  };
}
