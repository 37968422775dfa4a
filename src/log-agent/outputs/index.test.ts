import { expect, test } from 'vitest';
import { checkOutputConfig } from './index.ts';

test.each<[object, string | undefined]>([
  [{ type: 'forward', servers: ['logs.example:24224'], tag: 'kube.{namespace}' }, undefined],
  [{ type: 'forward', servers: ['logs.example'] }, 'servers[0] is "logs.example", but must be HOST:PORT'],
  [{ type: 'forward', server: ['a:1'] }, 'there is "server"'],
  [{ type: 'forward', servers: ['a:1'], tag: '{name}' }, 'tag has the unknown placeholder {name}'],
  [{ type: 'forward', servers: ['a:1'], compresion: 'none' }, 'did you mean compression?'],
  [{ type: 'forward', servers: ['a:1'], username: 'ann' }, 'username requires sharedKey'],
  [{ type: 'file', path: 'logs' }, 'path must be absolute, but is "logs"'],
  [{ type: 'otlp', url: 'http://otel:4317', protocol: 'grpc', tls: { ca: 'PEM' } }, undefined],
  [
    { type: 'otlp', url: 'otel:4317' },
    'url must be a valid URL that begins with https:// or http://, but is "otel:4317"',
  ],
  [{ type: 'loki', url: 'http://ann:pass@loki' }, 'url must not contain a user name'],
  [{ type: 'loki', url: 'http://loki', headers: { 'a b': 'c' } }, 'headers: "a b" is not a valid header name'],
  [{ type: 'loki', url: 'http://loki', labels: { 'a-b': 'c' } }, 'labels: "a-b" must have only letters, digits and _'],
  [{ type: 'loki', url: 'http://loki', labels: { app: '{app}' } }, 'app has the unknown placeholder {app}'],
  [{ type: 'elasticsearch', url: 'http://es', username: 'a', token: 'b' }, 'username and token are both set'],
  [{ type: 's3', bucket: 'Logs', accessKeyId: 'a', secretAccessKey: 'b' }, 'bucket "Logs" is not a valid name'],
  [{ type: 's3', bucket: 'logs' }, 'accessKeyId is missing'],
  [{ type: 'syslog', server: 'logs:514', facility: 24 }, 'facility is 24, but must be a whole number from 0 to 23'],
  [{ type: 'toString' }, 'type must be one of forward, otlp, loki, elasticsearch, syslog, s3, file'],
])('checkOutputConfig(%j) reports the problem: %s', (config, problem) => {
  const check = () => checkOutputConfig(config, 'output "main"');
  if (problem === undefined) expect(check()).toEqual(config);
  else expect(check).toThrow(problem);
});
