export { MsgpackError } from './msgpack-error.ts';
export { MsgpackFrames } from './msgpack-frames.ts';
export {
  type MsgpackExtension,
  type MsgpackMap,
  MsgpackReader,
  type MsgpackValue,
  scalarText,
} from './msgpack-reader.ts';
export { MsgpackWriter } from './msgpack-writer.ts';
