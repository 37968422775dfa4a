/** Waits for work that the leader performs. The work continues without the command, and across leader changes. */
import { ApiError } from '../../api/status.ts';
import type { GroupVersionResource, TypedObject } from '../../api/types.ts';
import { backupApiVersion, backupResources, isFinal, type VolumeTransfer } from '../../api/volume-backups/types.ts';
import type { HttpClient } from '../../client/http-client.ts';
import { sleep } from '../../lib/async/sleep.ts';
import { CliError } from '../cli-error.ts';

const reconnectMs = 500;
const maxFailuresInARow = 120;
/** Each watch is replaced after this long, so that a master that has stopped responding cannot block the wait. */
const watchMs = 30_000;

export const printLine = (line: string): void => void process.stdout.write(`${line}\n`);
export const printNote = (line: string): void => void process.stderr.write(`${line}\n`);

/**
 * Calls `isDone` with all objects of the resource, and again after each change, until it returns true or `stop` aborts.
 */
export async function watchUntil<T extends TypedObject>(
  client: HttpClient,
  resource: GroupVersionResource,
  isDone: (objects: readonly T[]) => boolean,
  stop: AbortSignal = new AbortController().signal,
): Promise<void> {
  for (let failures = 0; !stop.aborted; await sleep(reconnectMs)) {
    const end = new AbortController();
    const signal = AbortSignal.any([stop, end.signal, AbortSignal.timeout(watchMs)]);
    try {
      const { items, resourceVersion } = await client.list<T>(resource, { signal });
      failures = 0;
      if (isDone(items)) return;
      const known = new Map(items.map((item) => [item.metadata?.uid, item]));
      for await (const event of client.watch<T>(resource, { resourceVersion, signal })) {
        if (event.type === 'ERROR') break;
        if (event.type === 'BOOKMARK') continue;
        if (event.type === 'DELETED') known.delete(event.object.metadata?.uid);
        else known.set(event.object.metadata?.uid, event.object);
        if (isDone([...known.values()])) return;
      }
    } catch (error) {
      const isPassing = signal.aborted || (error instanceof ApiError && (error.code >= 429 || error.code === 410));
      if (!isPassing || ++failures > maxFailuresInARow) throw error;
    } finally {
      end.abort();
    }
  }
}

/** Prints a line about a subject when it differs from the last one. */
export function changePrinter(): (subject: string, text: string) => void {
  const last = new Map<string, string>();
  return (subject, text) => {
    if (last.get(subject) !== text) printLine(`${subject}: ${text}`);
    last.set(subject, text);
  };
}

/**
 * Starts the transfers, or joins the same ones of an interrupted command. Returns the claims that were skipped.
 * @throws CliError if one fails
 */
export async function runTransfers(
  client: HttpClient,
  specs: readonly VolumeTransfer['spec'][],
  onStarted?: () => Promise<void>,
): Promise<string[]> {
  const { items } = await client.list<VolumeTransfer>(backupResources.transfers);
  const identity = ({ namespace, claim, node, restore }: VolumeTransfer['spec']) =>
    [namespace, claim, node, restore?.snapshot, restore?.allowDamaged].join();
  const open = new Map<string | undefined, string>();
  for (const spec of specs) {
    const generateName = `${spec.restore ? 'restore' : 'move'}-${spec.claim.slice(0, 40).replaceAll('.', '-')}-`;
    const { metadata } =
      items.find((one) => !isFinal(one) && identity(one.spec) === identity(spec)) ??
      (await client.create<VolumeTransfer>(backupResources.transfers, {
        ...{ apiVersion: backupApiVersion, kind: 'VolumeTransfer', metadata: { generateName }, spec },
      }));
    const claim = `${spec.namespace}/${spec.claim}`;
    open.set(metadata?.uid, claim);
    printLine(`${claim}: started; "kubectl delete volumetransfer ${metadata?.name}" cancels`);
  }
  await onStarted?.();
  const print = changePrinter();
  const failed: string[] = [];
  const skipped: string[] = [];
  await watchUntil<VolumeTransfer>(client, backupResources.transfers, (transfers) => {
    for (const [uid, claim] of open) {
      const transfer = transfers.find(({ metadata }) => metadata?.uid === uid);
      const { phase = 'Pending', message } = transfer?.status ?? {};
      if (!transfer) print(claim, 'the transfer was deleted');
      else if (message) print(claim, `${phase}: ${message}`);
      if (!transfer || phase === 'Failed') failed.push(claim);
      if (phase === 'Skipped') skipped.push(claim);
      if (!transfer || isFinal(transfer)) open.delete(uid);
    }
    return open.size === 0;
  });
  if (failed.length > 0) throw new CliError(`the transfer failed for ${failed.join(', ')}`);
  return skipped;
}
