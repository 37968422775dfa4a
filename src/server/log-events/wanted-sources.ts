/** Tracks whether any LogPipeline selects a log source that only masters provide, such as Events or the audit log. */
import { type LogPipeline, type LogSourceName, logPipelines } from '../../api/log-pipelines/types.ts';
import type { TypedObject } from '../../api/types.ts';
import { Informer } from '../../client/informer.ts';
import type { ApiClient } from '../../client/types.ts';
import type { Logger } from '../../lib/logger.ts';

export interface WantedSourceOptions {
  readonly client: ApiClient;
  readonly logger: Logger;
  readonly signal: AbortSignal;
}

/**
 * Calls `changed` when the first pipeline wants the source, and when none does any more. `revision` is the oldest
 * resource version of the pipelines that want it.
 */
export function followSource(
  source: LogSourceName,
  { client, logger, signal }: WantedSourceOptions,
  changed: (isWanted: boolean, revision: number) => void,
): void {
  const informer = new Informer<LogPipeline & TypedObject>({ client, resource: logPipelines, logger });
  let wasWanted = false;
  const look = (): void => {
    const wanting = informer.list().filter(({ spec }) => spec.sources?.includes(source));
    const isWanted = wanting.length > 0;
    if (isWanted !== wasWanted)
      changed(isWanted, Math.min(...wanting.map(({ metadata }) => Number(metadata?.resourceVersion ?? 0))));
    wasWanted = isWanted;
  };
  informer.addHandler({ add: look, update: look, delete: look });
  void informer.run(signal);
}
