/**
 * Converts ANSI style sequences (`ESC [ … m`) into styled ranges, which last for at most one line. Other control
 * characters, except tabs and a trailing carriage return, are made visible, so that a log cannot use them to hide text.
 */

export interface StyledRange {
  readonly from: number;
  readonly until: number;
  /** CSS class names. */
  readonly className: string;
}

export interface StyledText {
  readonly text: string;
  readonly styles: readonly StyledRange[];
}

interface Style {
  readonly colour?: string;
  readonly bold?: boolean;
  readonly dim?: boolean;
  readonly italic?: boolean;
  readonly underlined?: boolean;
}

const colours = ['black', 'red', 'green', 'yellow', 'blue', 'magenta', 'cyan', 'white'] as const;
/** Matches every control character except the tab. */
const control = /[^\P{Cc}\t]/u;
const controls = /[^\P{Cc}\t]/gu;
const sequenceStart = '\x1b[';

export function readStyles(raw: string): StyledText {
  const line = raw.endsWith('\r') ? raw.slice(0, -1) : raw;
  if (!control.test(line)) return { text: line, styles: [] };
  const styles: StyledRange[] = [];
  let text = '';
  let style: Style = {};
  for (const [index, part] of line.split(sequenceStart).entries()) {
    const [sequence, codes] = (index > 0 && /^([\d;:]*)m/.exec(part)) || [];
    if (codes !== undefined) style = styleAfter(style, codes.split(/[;:]/).map(Number));
    const shown = (sequence === undefined && index > 0 ? sequenceStart + part : part.slice(sequence?.length)).replace(
      controls,
      visible,
    );
    const className = classOf(style);
    if (className && shown) styles.push({ from: text.length, until: text.length + shown.length, className });
    text += shown;
  }
  return { text, styles };
}

/** Shows an ASCII control character in caret notation, such as `^[`, and any other as U+FFFD. */
function visible(character: string): string {
  const code = character.charCodeAt(0);
  return code < 0x20 ? `^${String.fromCharCode(code + 0x40)}` : code === 0x7f ? '^?' : '\uFFFD';
}

function styleAfter(before: Style, codes: readonly number[]): Style {
  let style = before;
  for (let at = 0; at < codes.length; at++) {
    const code = codes[at]!;
    if (code === 0) style = {};
    else if (code === 1) style = { ...style, bold: true };
    else if (code === 2) style = { ...style, dim: true };
    else if (code === 3) style = { ...style, italic: true };
    else if (code === 4) style = { ...style, underlined: true };
    else if (code === 22) style = { ...style, bold: false, dim: false };
    else if (code === 23) style = { ...style, italic: false };
    else if (code === 24) style = { ...style, underlined: false };
    else if (code >= 30 && code <= 37) style = { ...style, colour: colours[code - 30]! };
    else if (code >= 90 && code <= 97) style = { ...style, colour: colours[code - 90]! };
    else if (code === 39) style = { ...style, colour: '' };
    else if (code === 38 || code === 48) {
      const length = codes[at + 1] === 5 ? 2 : 4;
      const colour = length === 2 ? ofPalette(codes[at + 2] ?? 0) : nearest(codes.slice(at + 2, at + 5));
      // Background colors are ignored, so that text stays readable on the page's background.
      if (code === 38) style = { ...style, colour };
      at += length;
    }
  }
  return style;
}

/** Maps a color of the 256-color palette: 8 basic colors, 8 bright ones, a 6 × 6 × 6 cube, and grays. */
function ofPalette(index: number): string {
  if (index < 16) return colours[index % 8]!;
  if (index >= 232) return '';
  const cube = index - 16;
  return nearest([Math.floor(cube / 36), Math.floor(cube / 6) % 6, cube % 6].map((level) => level * 51));
}

/**
 * Returns the basic color with the same dominant components, or an empty string for a gray. The page has styles only
 * for the basic colors.
 */
function nearest([red = 0, green = 0, blue = 0]: readonly number[]): string {
  const strongest = Math.max(red, green, blue);
  const weakest = Math.min(red, green, blue);
  if (strongest - weakest < 40) return '';
  const middle = (strongest + weakest) / 2;
  return colours[Number(red > middle) + 2 * Number(green > middle) + 4 * Number(blue > middle)]!;
}

function classOf({ colour, bold, dim, italic, underlined }: Style): string {
  const names = [
    colour && `ansi-${colour}`,
    bold && 'bold',
    dim && 'dim',
    italic && 'italic',
    underlined && 'underlined',
  ];
  return names.filter(Boolean).join(' ');
}
