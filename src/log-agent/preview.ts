/**
 * Previews, as JSON, the events that a pipeline would send for some lines. Pure, except that lines without a timestamp
 * get the current time.
 */
import type { LogPipeline } from '../api/log-pipelines/types.ts';
import { forEachLine, TimeReader } from './events/cri-lines.ts';
import { EventJoiner } from './events/event-joiner.ts';
import { transformation } from './events/transform.ts';
import { JsonEvents } from './outputs/event/json-events.ts';
import { checkOutputConfig } from './outputs/index.ts';
import type { LogRecord, LogSource } from './record.ts';

const source: LogSource = {
  ...{ kind: 'container', node: 'node', namespace: 'default', pod: 'pod', container: 'container' },
  labels: {},
  annotations: {},
};

/**
 * `lines` is plain program output or a container log in the CRI format.
 *
 * @throws Error if the pipeline is invalid
 */
export function previewEvents({ spec }: LogPipeline, lines: Buffer): string {
  checkOutputConfig(spec.output, 'spec.output');
  const { lines: rule, of } = transformation(spec);
  const transform = of(source);
  const records: LogRecord[] = [];
  const joiner = new EventJoiner(rule, (event) => {
    const record = transform(event, event.offset.toString(36));
    if (record) records.push(record);
  });
  const nowNs = BigInt(Date.now()) * 1_000_000n;
  forEachLine(lines, 0, new TimeReader(), (line) => {
    if (line.stream === '') line.timeNs = nowNs;
    joiner.push('', line.stream === '' ? { ...line, stream: 'stdout' } : line);
  });
  joiner.flush(true);
  return new JsonEvents().lines(records).toString();
}
