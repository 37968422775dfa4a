// A work queue. Workers claim jobs oldest first, and a job has at most one claim at a time. If a worker dies or loses
// its lease, its job returns to the queue, so a job may run more than once.
import { randomUUID } from 'node:crypto';
import { ask, withLease } from './lease.mjs';

const jobsOf = (queue) => `queue/${queue}/jobs/`;
const takenKey = (key) => Buffer.from(key.toString().replace('/jobs/', '/taken/'));
/** The range of all keys with the prefix `queue/NAME/`. `0` is the character after `/`. */
const all = (queue) => ({ key: Buffer.from(`queue/${queue}/`), rangeEnd: Buffer.from(`queue/${queue}0`) });

export function put(etcd, queue, text) {
  return ask(etcd.kv, 'Put', { key: Buffer.from(jobsOf(queue) + randomUUID()), value: Buffer.from(text) });
}

/** Waits for a job and runs `handle(text, lost, revision)`. If that throws, the job returns to the queue. */
export function work(etcd, queue, handle) {
  return withLease(etcd, async (lease, lost) => {
    const { key, value, revision } = await take(etcd, queue, lease, lost);
    const result = await handle(value.toString(), lost, revision);
    const { succeeded } = await ask(etcd.kv, 'Txn', {
      compare: [{ target: 'LEASE', key: takenKey(key), lease }],
      success: [{ requestDeleteRange: { key } }, { requestDeleteRange: { key: takenKey(key) } }],
    });
    if (!succeeded) throw new Error('the lease has expired, so another worker may run this job again');
    return result;
  });
}

async function take(etcd, queue, lease, lost) {
  for (;;) {
    const { header, kvs } = await ask(etcd.kv, 'Range', { ...all(queue), sortTarget: 'CREATE' }, lost);
    const keys = new Set(kvs.map(({ key }) => key.toString()));
    const isFree = ({ key }) => key.toString().startsWith(jobsOf(queue)) && !keys.has(takenKey(key).toString());
    for (const job of kvs.filter(isFree)) {
      const claim = {
        compare: [
          { target: 'CREATE', key: takenKey(job.key), createRevision: 0 },
          { target: 'CREATE', key: job.key, createRevision: job.createRevision },
        ],
        success: [{ requestPut: { key: takenKey(job.key), lease } }],
      };
      const result = await ask(etcd.kv, 'Txn', claim, lost);
      if (result.succeeded) return { ...job, revision: BigInt(result.header.revision) };
    }
    await changeAfter(etcd, queue, header.revision, lost);
  }
}

async function changeAfter({ watches }, queue, revision, lost) {
  const watch = watches.Watch();
  const cancel = () => watch.cancel();
  lost.addEventListener('abort', cancel);
  watch.write({ createRequest: { ...all(queue), startRevision: String(BigInt(revision) + 1n) } });
  try {
    for await (const { events } of watch) if (events.length > 0) return;
  } finally {
    lost.removeEventListener('abort', cancel);
    cancel();
  }
}
