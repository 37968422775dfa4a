/** Rules that group the lines of a stack trace into one event, per language. Pure. */
import type { LogFormat } from '../../api/log-pipelines/types.ts';

/**
 * Classifies a line, given the state after the previous line. A positive result continues the current event and is the
 * next state. Any other result starts a new event, whose state is the absolute value.
 */
export type LineRule = (line: string, state: number) => number;

const isOther = 0;

/** Java and Go traces need only one state: they end at the first line that does not match. */
const inTrace = 1;

const javaFrame = /^(?:\s+(?:at |\.\.\. \d+ |Suppressed: |Caused by: |\[CIRCULAR REFERENCE)|Caused by: )/;

const java: LineRule = (line) => (javaFrame.test(line) ? inTrace : isOther);

const goPanic = /^(?:panic: |fatal error: |SIGQUIT: |http: panic serving )/;
const goTrace =
  /^(?:$|\t|\[signal |goroutine \d+ |created by |panic: |exit status \d|[\w./*()[\]{}·…-]+\(.*\)$|r\w{1,2} +0x)/;

const go: LineRule = (line, state) => {
  if (state === inTrace && goTrace.test(line)) return inTrace;
  return goPanic.test(line) ? -inTrace : isOther;
};

const traceback = /^\s*(?:\+ Exception Group )?Traceback \(most recent call last\):/;
const pythonLink = /^(?:During handling of the above exception|The above exception was the direct cause)/;
const pythonError = /^[A-Za-z_][\w.]*(?::|$)/;
/**
 * What each state expects next: `frames` a frame or the error line, `afterError` an empty line, `link` the text that
 * chains two tracebacks, and `linked` the next traceback.
 */
const python = { frames: 1, afterError: 2, link: 3, linked: 4 } as const;

const pythonRule: LineRule = (line, state) => {
  if (state === python.frames) {
    if (/^\s/.test(line)) return python.frames;
    if (pythonError.test(line)) return python.afterError;
  }
  if (state === python.afterError && line === '') return python.link;
  if (state === python.link && pythonLink.test(line)) return python.linked;
  if (state === python.linked && line === '') return python.linked;
  if (!traceback.test(line)) return isOther;
  return state === python.linked ? python.frames : -python.frames;
};

const nodeFrame = /^\s+(?:at |\.\.\. \d+ lines matching|\[(?:cause|errors)\]: )/;
const nodePlace = /^(?:\/|file:|node:)\S+:\d+$/;
const caret = /^\s*\^+\s*$/;
/**
 * An uncaught error starts with its location, the source line, a caret and an empty line. An error with properties ends
 * with a brace.
 */
const node = { frames: 1, code: 2, caret: 3, gap: 4, error: 5, properties: 6 } as const;

const nodejs: LineRule = (line, state) => {
  if (state === node.code) return node.caret;
  if (state === node.caret && caret.test(line)) return node.gap;
  if (state === node.gap && line === '') return node.error;
  if (state === node.error) return node.frames;
  if (state === node.properties) return line.startsWith('}') ? node.frames : node.properties;
  if (nodeFrame.test(line)) return line.endsWith('{') ? node.properties : node.frames;
  return nodePlace.test(line) ? -node.code : isOther;
};

export const stackTraces: Readonly<Partial<Record<LogFormat, LineRule>>> = { java, python: pythonRule, go, nodejs };
