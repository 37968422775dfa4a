/** `trimast encryption status|rotate`: shows encryption at rest, and rotates its data key. */
import { EncryptionService, type GetStatusResponse } from '../../gen/trimast/encryption/v1/encryption_pb.ts';
import { callMaster } from '../reach/call-master.ts';
import { type ClusterOptions, reachCluster } from '../reach/index.ts';
import { renderTable } from '../render-table.ts';

const callTimeoutMs = 30_000;
const { getStatus, rotateDataKey } = EncryptionService.method;

export async function encryptionStatus(
  options: ClusterOptions & { readonly output?: string | undefined },
): Promise<void> {
  const status = await callMaster(reachCluster(options), 'leader', (client) =>
    client.unary(getStatus, {}, { deadline: Date.now() + callTimeoutMs }),
  );
  process.stdout.write(options.output === 'json' ? statusAsJson(status) : statusAsText(status));
  printWarnings(status.warnings);
}

export async function encryptionRotate(options: ClusterOptions): Promise<void> {
  const { id, warnings } = await callMaster(reachCluster(options), 'leader', (client) =>
    client.unary(rotateDataKey, {}, { deadline: Date.now() + callTimeoutMs }),
  );
  process.stdout.write(
    `Data key ${id} writes from now on. Everything is encrypted anew in the background, and the old key goes ` +
      'when history does not need it any more (about 10 minutes): see "trimast encryption status".\n',
  );
  printWarnings(warnings);
}

function printWarnings(warnings: readonly string[]): void {
  for (const warning of warnings) process.stderr.write(`Warning: ${warning}.\n`);
}

function statusAsText({ enabled, kinds, dataKeys }: GetStatusResponse): string {
  const rows = kinds.flatMap(({ name, forms, stale }) =>
    Object.entries(forms).map(([form, count], index) => [name, String(count), form, index === 0 ? String(stale) : '']),
  );
  const keys = dataKeys.map(({ id, madeAt, active }) => [id, madeAt, active ? 'writes' : 'still needed']);
  return [
    enabled
      ? ''
      : 'Nothing is encrypted yet: a master of an earlier version could not read it. Update all masters.\n\n',
    renderTable([['KIND', 'OBJECTS', 'KEPT AS', 'TO DO'], ...rows]),
    keys.length > 0 ? `\n${renderTable([['DATA KEY', 'MADE', ''], ...keys])}` : '',
  ].join('');
}

function statusAsJson({ enabled, kinds, dataKeys }: GetStatusResponse): string {
  const shown = {
    enabled,
    kinds: kinds.map(({ name, objects, forms, stale }) => ({
      name,
      objects: Number(objects),
      forms: Object.fromEntries(Object.entries(forms).map(([form, count]) => [form, Number(count)])),
      toDo: Number(stale),
    })),
    dataKeys: dataKeys.map(({ id, madeAt, active }) => ({ id, madeAt, active })),
  };
  return `${JSON.stringify(shown, undefined, 2)}\n`;
}
