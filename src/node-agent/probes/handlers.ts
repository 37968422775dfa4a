/** The handlers of probes and lifecycle hooks: exec, HTTP, gRPC and TCP. */
import { connect, isIPv6 } from 'node:net';
import * as grpc from '@grpc/grpc-js';
import type { Container, GRPCAction, HTTPGetAction, TCPSocketAction } from '../../api/generated/types/core-v1.ts';
import { Health, HealthCheckResponse_ServingStatus } from '../../gen/grpc/health/v1/health_pb.ts';
import { GrpcClient } from '../../lib/grpc/service.ts';
import { type Runtime, RuntimeError } from '../runtime/runtime.ts';
import { probeHttp } from './http-probe.ts';

/** The maximum number of bytes of a command's output that are kept for messages. */
const MAX_OUTPUT_BYTES = 10 * 1024;

export interface Handler {
  readonly exec?: { readonly command?: readonly string[] | undefined } | undefined;
  readonly httpGet?: HTTPGetAction | undefined;
  readonly tcpSocket?: TCPSocketAction | undefined;
  readonly grpc?: GRPCAction | undefined;
}

export interface HandlerTarget {
  readonly runtime: Runtime;
  readonly containerId: string;
  readonly container: Container;
  readonly podIp: string;
}

export interface HandlerResult {
  readonly ok: boolean;
  /** The text of the event for a failure or a warning. It has no meaning after a plain success. */
  readonly message: string;
  /** The container runtime could not run the handler, so the result says nothing about the container. */
  readonly isUnknown?: boolean;
  /** The result counts as a success, but `message` has a warning. */
  readonly isWarning?: boolean;
}

/** Runs a probe or hook handler. Never throws: any error becomes a failed result. */
export async function runHandler(handler: Handler, target: HandlerTarget, timeoutMs: number): Promise<HandlerResult> {
  try {
    if (handler.exec) return await runExec(handler.exec.command ?? [], target, timeoutMs);
    if (handler.httpGet) return await runHttp(handler.httpGet, target, timeoutMs);
    if (handler.tcpSocket) {
      const port = resolvePort(handler.tcpSocket.port, target.container);
      return await runTcp(handler.tcpSocket.host || target.podIp, port, timeoutMs);
    }
    if (handler.grpc) return await runGrpc(handler.grpc, target, timeoutMs);
    return { ok: false, message: 'this node does not support this kind of probe or hook handler' };
  } catch (error) {
    const message = error instanceof Error ? error.message : String(error);
    // A runtime error makes the result unknown, except a timeout, which counts as a failure of the container.
    const isUnknown = error instanceof RuntimeError && error.code !== 'timeout';
    return { ok: false, message, ...(isUnknown && { isUnknown }) };
  }
}

async function runExec(command: readonly string[], target: HandlerTarget, timeoutMs: number): Promise<HandlerResult> {
  const result = await target.runtime.execSync(target.containerId, command, timeoutMs);
  const output = Buffer.concat([result.stdout, result.stderr]).toString('utf8', 0, MAX_OUTPUT_BYTES);
  return { ok: result.exitCode === 0, message: output };
}

/** Resolves a port number or the name of one of the container's ports. @throws Error */
export function resolvePort(port: string | number, container: Container): number {
  const number = typeof port === 'number' ? port : /^\d+$/.test(port) ? Number(port) : undefined;
  const found = number ?? container.ports?.find(({ name }) => name === port)?.containerPort;
  if (found === undefined || found < 1 || found > 65535) throw new Error(`container has no port "${port}"`);
  return found;
}

async function runHttp(action: HTTPGetAction, target: HandlerTarget, timeoutMs: number): Promise<HandlerResult> {
  const headers: Record<string, string> = { 'user-agent': 'kube-probe/1.37', accept: '*/*', connection: 'close' };
  for (const [name, given] of Map.groupBy(action.httpHeaders ?? [], (header) => header.name.toLowerCase()))
    headers[name] = given.map(({ value }) => value).join(name === 'cookie' ? '; ' : ', ');
  // An empty value removes the default header.
  for (const name of ['accept', 'user-agent']) if (headers[name] === '') delete headers[name];
  const path = action.path ?? '/';
  const question = {
    host: action.host || target.podIp,
    port: resolvePort(action.port, target.container),
    path: path.startsWith('/') ? path : `/${path}`,
    headers,
  };
  const { status, body = '' } = await probeHttp(question, action.scheme === 'HTTPS', timeoutMs);
  if (status >= 300 && status < 400)
    return { ok: true, isWarning: true, message: `Probe terminated redirects, Response body: ${body}` };
  return { ok: status >= 200 && status < 400, message: `HTTP probe failed with statuscode: ${status}` };
}

function runTcp(host: string, port: number, timeoutMs: number): Promise<HandlerResult> {
  return new Promise((resolve) => {
    const socket = connect({ host, port });
    const end = (ok: boolean, message: string) => {
      socket.destroy();
      resolve({ ok, message });
    };
    socket.setTimeout(timeoutMs, () => end(false, `dial tcp ${host}:${port}: i/o timeout`));
    socket.once('connect', () => end(true, ''));
    socket.once('error', (error) => end(false, `dial tcp ${host}:${port}: ${error.message}`));
  });
}

async function runGrpc(action: GRPCAction, target: HandlerTarget, timeoutMs: number): Promise<HandlerResult> {
  const host = isIPv6(target.podIp) ? `[${target.podIp}]` : target.podIp;
  const address = `${host}:${action.port}`;
  const client = new GrpcClient(Health, address, grpc.credentials.createInsecure());
  try {
    const deadline = Date.now() + timeoutMs;
    const { status } = await client.unary(Health.method.check, { service: action.service ?? '' }, { deadline });
    const ok = status === HealthCheckResponse_ServingStatus.SERVING;
    const name = Object.entries(HealthCheckResponse_ServingStatus).find(([, value]) => value === status)?.[0];
    return { ok, message: `service unhealthy (responded with "${name ?? status}")` };
  } finally {
    client.close();
  }
}
