/**
 * Serves the non-gRPC HTTP requests on the etcd port: the JSON gateway and the health, version and metrics pages. It
 * accepts the same client certificates as gRPC.
 */
import { type HttpExchange, type HttpHandler, respond } from '../../../lib/lean-grpc/index.ts';
import type { Store } from '../../../store/types.ts';
import type { MaintainedRaft } from '../maintenance-service.ts';
import { type GatewayOptions, handleGateway } from './gateway.ts';
import { pageOf } from './pages.ts';

export function etcdHttp(options: GatewayOptions, store: Store, raft: MaintainedRaft): HttpHandler {
  const answer = async (exchange: HttpExchange): Promise<void> => {
    const { pathname, searchParams } = new URL(exchange.path, 'http://etcd');
    if (exchange.refusal !== undefined) {
      respond(exchange, 403, 'application/json', JSON.stringify({ code: 7, message: exchange.refusal }));
      return;
    }
    if (pathname.startsWith('/v3/')) return handleGateway(options, exchange, pathname);
    const page = ['GET', 'HEAD'].includes(exchange.method)
      ? await pageOf(pathname, searchParams, store, raft)
      : undefined;
    if (page) respond(exchange, page.status, page.contentType, exchange.method === 'HEAD' ? '' : page.text);
    else respond(exchange, 404, 'text/plain; charset=utf-8', '404 page not found\n');
  };
  return (exchange) =>
    void answer(exchange).catch((error: unknown) => {
      options.onFailure(exchange.path, error);
      if (!exchange.ended) respond(exchange, 500, 'text/plain; charset=utf-8', 'internal error\n');
    });
}
