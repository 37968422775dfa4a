/**
 * Implements grpc.health.v1.Health for etcd clients. The status is SERVING while a leader is known and this master is
 * not stale.
 */
import { type Call, GrpcError, grpcStatus, type Method, ProtoReader, ProtoWriter } from '../../lib/lean-grpc/index.ts';

const checkIntervalMs = 1_000;
const status = { serving: 1, notServing: 2, serviceUnknown: 3 } as const;

export function healthMethods(ready: () => boolean): [string, Method][] {
  const writer = new ProtoWriter();
  const answer = (is: number): Uint8Array => {
    writer.begin().number(1, is);
    return writer.finish();
  };
  const now = () => (ready() ? status.serving : status.notServing);
  const isKnown = (request: Uint8Array): boolean => {
    const reader = new ProtoReader(request);
    while (reader.next()) {
      const name = reader.field === 1 ? reader.byteString() : '';
      if (reader.field !== 1) reader.skip();
      if (name !== '' && name !== 'etcdserverpb.Health') return false;
    }
    return true;
  };
  const check = (request: Uint8Array, call: Call): void => {
    if (!isKnown(request)) throw new GrpcError(grpcStatus.notFound, 'unknown service');
    call.reply(answer(now()));
  };
  const watch = (request: Uint8Array, call: Call): void => {
    // gRPC's health checking protocol keeps the stream open, because the service might be registered later.
    if (!isKnown(request)) {
      call.send(answer(status.serviceUnknown));
      return;
    }
    let told: number | undefined;
    const look = (): void => {
      const is = now();
      if (is !== told) call.send(answer(is));
      told = is;
    };
    look();
    const timer = setInterval(look, checkIntervalMs).unref();
    call.onCancel = () => clearInterval(timer);
  };
  return [
    ['/grpc.health.v1.Health/Check', { kind: 'unary', handle: check }],
    ['/grpc.health.v1.Health/Watch', { kind: 'server-stream', handle: watch }],
  ];
}
