/** Reports how busy the machine was during a benchmark, which is needed to interpret its results. */
import { readFileSync } from 'node:fs';
import { cpus, loadavg } from 'node:os';

/** Starts measuring. The returned function describes the load since this call. */
export function machineLoad(): () => string {
  const before = ticks();
  return () => {
    const after = ticks();
    const busy = 1 - (after.idle - before.idle) / (after.total - before.total);
    const stolen = Math.round((100 * (after.stolen - before.stolen)) / (after.total - before.total));
    const byOthers = stolen > 0 ? ` (${stolen} % with other virtual machines)` : '';
    return `${cpus().length} cores busy ${Math.round(busy * 100)} %${byOthers}, load average ${loadavg()[0]!.toFixed(1)}`;
  };
}

function ticks(): { readonly idle: number; readonly stolen: number; readonly total: number } {
  const fields = readFileSync('/proc/stat', 'utf8').split('\n')[0]!.trim().split(/\s+/).slice(1, 9).map(Number);
  return { idle: fields[3]! + fields[4]!, stolen: fields[7]!, total: fields.reduce((sum, ticks) => sum + ticks, 0) };
}
