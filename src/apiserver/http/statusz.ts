/** `/statusz`: uptime and version of this master, as text or as `config.k8s.io/v1beta1 Statusz`. */
import { timestampOf } from '../../api/meta/timestamp.ts';
import { ApiError } from '../../api/status.ts';
import { writeYaml } from '../../lib/yaml/index.ts';
import { versionInfo } from './discovery-routes.ts';
import type { Exchange } from './exchange.ts';
import { parseAccept } from './negotiate.ts';

const kind = { g: 'config.k8s.io', v: 'v1beta1', as: 'Statusz' };
const paths = ['/healthz', '/livez', '/metrics', '/readyz', '/version'];

/** @throws ApiError NotAcceptable */
export function sendStatusz(exchange: Exchange): Promise<void> {
  const status = {
    startTime: timestampOf(performance.timeOrigin),
    uptimeSeconds: Math.floor(process.uptime()),
    goVersion: '',
    binaryVersion: versionInfo.gitVersion.slice(1),
    emulationVersion: `${versionInfo.emulationMajor}.${versionInfo.emulationMinor}`,
    paths,
  };
  for (const { type, parameters } of parseAccept(exchange.header('accept') || '*/*')) {
    const isStructured = Object.entries(kind).every(([name, value]) => parameters[name] === value);
    const object = { kind: kind.as, apiVersion: `${kind.g}/${kind.v}`, metadata: { name: 'apiserver' }, ...status };
    if (isStructured && type === 'application/json') return exchange.sendJson(200, object);
    if (isStructured && type === 'application/yaml') return exchange.send(200, type, Buffer.from(writeYaml(object)));
    if (!['text/plain', 'text/*', '*/*'].includes(type)) continue;
    const lines = [
      'apiserver statusz',
      `Started: ${status.startTime}`,
      `Up: ${status.uptimeSeconds} s`,
      `Binary version: ${status.binaryVersion}`,
      `Emulation version: ${status.emulationVersion}`,
      `Paths: ${paths.join(' ')}`,
    ];
    return exchange.send(200, 'text/plain; charset=utf-8', Buffer.from(`${lines.join('\n')}\n`));
  }
  const structured = `application/json;g=${kind.g};v=${kind.v};as=${kind.as}`;
  throw new ApiError('NotAcceptable', `only the following media types are accepted: text/plain, ${structured}`);
}
