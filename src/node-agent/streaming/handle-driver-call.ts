/**
 * Forwards a master's call to a CSI driver on this node. The request and response bodies are CSI protobuf messages. The
 * `grpc-status` and URL-encoded `grpc-message` headers carry the driver's result. The driver's Node service is reserved
 * for the agent.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { create, type DescMethodUnary, fromBinary, toBinary } from '@bufbuild/protobuf';
import { ApiError } from '../../api/status.ts';
import { Controller, Identity } from '../../gen/csi/v1/csi_pb.ts';
import { RpcError } from '../../lib/grpc/rpc-error.ts';
import type { Driver } from '../volumes/csi/driver.ts';

const maxRequestBytes = 4 * 1024 * 1024;

export interface DriverCall {
  readonly driver: string;
  /** For example `csi.v1.Controller`. */
  readonly service: string;
  readonly method: string;
}

/** `findDriver` throws if the driver is not registered. @throws ApiError */
export async function handleDriverCall(
  findDriver: ((name: string) => Pick<Driver, 'call'>) | undefined,
  { driver: name, service, method: methodName }: DriverCall,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  if (request.method !== 'POST') throw new ApiError('MethodNotAllowed', 'a CSI driver call must be sent with POST');
  const method = [Identity, Controller]
    .find(({ typeName }) => typeName === service)
    ?.methods.find((one): one is DescMethodUnary => one.methodKind === 'unary' && one.name === methodName);
  if (!method)
    throw new ApiError('NotFound', `"${service}/${methodName}" is not a CSI call that can be forwarded to a driver`);
  const input = fromBinary(method.input, await bodyOf(request));
  try {
    const answer = await driverOf(findDriver, name).call(method, input);
    const body = toBinary(method.output, create(method.output, answer));
    response.writeHead(200, { 'content-type': 'application/x-protobuf', 'grpc-status': '0' }).end(body);
  } catch (error) {
    if (!(error instanceof RpcError)) throw error;
    response
      .writeHead(200, { 'grpc-status': String(error.code), 'grpc-message': encodeURIComponent(error.details) })
      .end();
  }
}

function driverOf(findDriver: ((name: string) => Pick<Driver, 'call'>) | undefined, name: string) {
  if (!findDriver) throw new ApiError('ServiceUnavailable', 'this node does not support CSI drivers');
  try {
    return findDriver(name);
  } catch (error) {
    throw new ApiError('ServiceUnavailable', (error as Error).message, undefined, { cause: error });
  }
}

async function bodyOf(request: IncomingMessage): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of request) {
    bytes += (chunk as Buffer).length;
    if (bytes > maxRequestBytes)
      throw new ApiError(
        'RequestEntityTooLarge',
        `the request to the CSI driver is larger than ${maxRequestBytes} bytes`,
      );
    chunks.push(chunk as Buffer);
  }
  return Buffer.concat(chunks);
}
