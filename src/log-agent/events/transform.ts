/** From what a container has written to what is sent. Pure. */
import type { LogFormat, LogPipelineSpec } from '../../api/log-pipelines/types.ts';
import type { LogRecord, LogSource } from '../record.ts';
import { compileRules } from './apply-rules.ts';
import type { JoinedEvent } from './event-joiner.ts';
import { type EventFormat, eventFormat } from './parse-event.ts';

/** `id`: see {@link LogRecord}. Undefined: a rule has discarded the event. */
export type Transform = (event: JoinedEvent, id: string) => LogRecord | undefined;

export interface Transformation {
  readonly lines: EventFormat['lines'];
  readonly of: (source: LogSource) => Transform;
}

const noFields = {};

/** `named`: the format that the pod names. @throws Error when a pattern cannot be read */
export function transformation(spec: LogPipelineSpec, named?: LogFormat): Transformation {
  const { lines, parse } = eventFormat(spec.parse, named);
  const applyRules = compileRules(spec.rules ?? []);
  // The whole line would reveal what these rules take out of its fields.
  const hidesFields = spec.rules?.some(({ drop, mask }) => drop !== undefined || mask?.field !== undefined);
  const of =
    (source: LogSource): Transform =>
    ({ timeNs, stream, text: written }, id) => {
      const parsed = parse?.(written);
      const text = parsed && (parsed.rest === '' || hidesFields) ? parsed.rest : written;
      const fields = parsed?.fields ?? noFields;
      if (!applyRules) return { source, id, timeNs, stream, text, fields };
      const content = applyRules({ written, text, fields });
      return content && { source, id, timeNs, stream, text: content.text, fields: content.fields };
    };
  return { lines, of };
}
