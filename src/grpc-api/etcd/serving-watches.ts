/** Ends and refuses the etcd port's watches while the master's replica may be stale. */
import type { Serving } from '../../lib/cluster-protocol/serving.ts';
import { type Call, grpcStatus, type Method } from '../../lib/lean-grpc/index.ts';
import { etcdError } from './errors.ts';

const watchPaths = new Set(['/etcdserverpb.Watch/Watch', '/v3electionpb.Election/Observe']);

export function whileServing(serving: Serving | undefined, methods: readonly [string, Method][]): [string, Method][] {
  if (!serving) return [...methods];
  const fail = (call: Call): void => {
    // etcd's client passes "no leader" on to its caller. After any other UNAVAILABLE, it resumes the watch
    // automatically.
    const wantsLeader = call.header('hasleader') === 'true';
    const message = wantsLeader ? etcdError('noLeader').message : `etcdserver: ${serving.staleReason()}`;
    call.fail(grpcStatus.unavailable, message);
  };
  const admits = (call: Call): boolean => {
    const signal = serving.watchSignal();
    const end = () => fail(call);
    if (signal.aborted) end();
    else {
      signal.addEventListener('abort', end, { once: true });
      call.onClosed(() => signal.removeEventListener('abort', end));
    }
    return !signal.aborted;
  };
  const guarded = (method: Method): Method =>
    method.kind === 'stream'
      ? { kind: method.kind, handle: (call) => (admits(call) ? method.handle(call) : undefined) }
      : { kind: method.kind, handle: (request, call) => (admits(call) ? method.handle(request, call) : undefined) };
  return methods.map(([path, method]) => [path, watchPaths.has(path) ? guarded(method) : method]);
}
