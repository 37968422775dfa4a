/** How controllers reach a CSI driver: through the agent of a node on which it is registered. */
import type { DescMessage, DescMethodUnary, MessageInitShape, MessageShape } from '@bufbuild/protobuf';

/**
 * Calls a CSI method on `to.driver` through the agent of `to.node`.
 *
 * @throws RpcError the driver's error
 * @throws ApiError `ServiceUnavailable` if the node's agent does not respond
 */
export type CallDriver = <I extends DescMessage, O extends DescMessage>(
  to: { readonly node: string; readonly driver: string },
  method: DescMethodUnary<I, O>,
  request: MessageInitShape<I>,
) => Promise<MessageShape<O>>;
