import { expect, onTestFinished, test } from 'vitest';
import { silentLogger } from '../../lib/logger.ts';
import { ownHost } from '../../lib/testing/own-host.ts';
import { JsonEvents } from '../outputs/event/json-events.ts';
import { ForwardOutput } from '../outputs/forward/forward-output.ts';
import type { LogRecord } from '../record.ts';
import { ForwardReceiver } from './forward.ts';
import { EntryRecords } from './record-of-entry.ts';

const mapOf = (fields: object) => Object.assign(Object.create(null), fields);
const received = (fields: object) =>
  new EntryRecords('billing.payment', 'n').of({ timeNs: 1n, fields: mapOf(fields) }, 'i', 1n);

test('the fields of a received event are kept, and renamed if their names are reserved', () => {
  const kubernetes = mapOf({ docker_id: 'abc' });
  const fields = {
    message: 'paid',
    stream: 'orders',
    field_stream: 'own',
    log_source: 'till',
    log_record_uid: 7,
    kubernetes,
  };
  expect(JSON.parse(new JsonEvents().of(received(fields)))).toMatchObject({
    ...{ message: 'paid', log_tag: 'billing.payment', field_field_stream: 'orders', field_stream: 'own' },
    ...{ field_log_source: 'till', field_log_record_uid: 7, field_kubernetes: { docker_id: 'abc' } },
  });
});

test.each([
  [undefined, 'billing.payment'],
  ['edge.{tag}', 'edge.billing.payment'],
])("with the output's tag set to %s, a received event is forwarded with the tag %s", async (tag, expected) => {
  const taken: LogRecord[] = [];
  const take = async (records: readonly LogRecord[]) => void taken.push(...records);
  const receiver = new ForwardReceiver({ node: 'r', host: ownHost, port: 0, logger: silentLogger, take });
  const output = new ForwardOutput(
    { type: 'forward', servers: [`${ownHost}:${await receiver.listen()}`], tag },
    { node: 'n' },
  );
  onTestFinished(() => output.close().then(() => receiver.close()));
  await output.send([received({ message: 'paid' })], 'b', new AbortController().signal);
  expect(taken.map(({ source }) => source.tag)).toEqual([expected]);
});
