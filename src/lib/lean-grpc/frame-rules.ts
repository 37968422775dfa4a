/**
 * Detects connection errors (RFC 9113, section 6) in a frame's type, stream ID and length, and in the values of
 * SETTINGS.
 */
import { errorCode, flag, frameType, maxFrameBytes, maxWindowBytes, setting } from './frames.ts';

export type Violation = readonly [code: number, reason: string];

const largestFrameBytes = 2 ** 24 - 1;
export const priorityBytes = 5;
export const settingBytes = 6;

export function frameViolation(type: number, flags: number, stream: number, length: number): Violation | undefined {
  const paddingField = flags & flag.padded ? 1 : 0;
  switch (type) {
    case frameType.data:
      return check('DATA', stream !== 0, length >= paddingField);
    case frameType.headers:
      return check('HEADERS', stream % 2 === 1, length >= paddingField + (flags & flag.priority ? priorityBytes : 0));
    case frameType.priority:
      return check('PRIORITY', stream !== 0, length === priorityBytes);
    case frameType.reset:
      return check('RST_STREAM', stream !== 0, length === 4);
    case frameType.settings:
      return check('SETTINGS', stream === 0, flags & flag.ack ? length === 0 : length % settingBytes === 0);
    case frameType.pushPromise:
      return [errorCode.protocol, 'a client must not send PUSH_PROMISE frames'];
    case frameType.ping:
      return check('PING', stream === 0, length === 8);
    case frameType.goAway:
      return check('GOAWAY', stream === 0, length >= 8);
    case frameType.windowUpdate:
      return check('WINDOW_UPDATE', true, length === 4);
    default:
      return undefined;
  }
}

export function settingViolation(id: number, value: number): Violation | undefined {
  if (id === setting.enablePush && value > 1)
    return [errorCode.protocol, `SETTINGS_ENABLE_PUSH is ${value}, but must be 0 or 1`];
  if (id === setting.initialWindowSize && value > maxWindowBytes)
    return [errorCode.flowControl, `SETTINGS_INITIAL_WINDOW_SIZE is ${value}, but must be at most 2^31 - 1`];
  if (id === setting.maxFrameSize && (value < maxFrameBytes || value > largestFrameBytes))
    return [errorCode.protocol, `SETTINGS_MAX_FRAME_SIZE is ${value}, but must be from 2^14 to 2^24 - 1`];
  return undefined;
}

function check(name: string, isRightStream: boolean, isRightLength: boolean): Violation | undefined {
  if (!isRightStream) return [errorCode.protocol, `a ${name} frame has a stream ID that is not allowed for its type`];
  return isRightLength ? undefined : [errorCode.frameSize, `a ${name} frame has an invalid length`];
}
