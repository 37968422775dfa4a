/**
 * Adapts xterm.js to the page's Content Security Policy, which forbids style elements and style attributes. Its style
 * elements become constructed style sheets. Its style attributes, used for 24-bit colors, are set through
 * `element.style`.
 */
import { FitAddon } from '@xterm/addon-fit';
import { Terminal } from '@xterm/xterm';
import css from '@xterm/xterm/css/xterm.css';

const theme = {
  background: '#10161c',
  foreground: '#e8edf2',
  cursor: '#e8edf2',
  selectionBackground: '#3c5a78',
  black: '#5f6b77',
  red: '#ff9088',
  green: '#62cd8c',
  yellow: '#edb54c',
  blue: '#74b8ff',
  magenta: '#e39bf2',
  cyan: '#5fd0de',
  white: '#d5dce3',
};

const ownCss = `
.xterm .xterm-viewport { background: none }
.xterm .xterm-scrollable-element > .scrollbar > .slider { background: #5f6b77 }
`;

export interface Screen {
  write(bytes: Uint8Array | string): void;
  focus(): void;
  readonly columns: number;
  readonly rows: number;
  close(): void;
}

export interface ScreenOptions {
  readonly onInput: (bytes: Uint8Array) => void;
  readonly onResize: (columns: number, rows: number) => void;
  /** Called on Shift+Escape, to move the focus out of the terminal, which captures Tab. */
  readonly onLeave: () => void;
}

export function openScreen(parent: HTMLElement, { onInput, onResize, onLeave }: ScreenOptions): Screen {
  const sheets = new OwnSheets();
  sheets.add(css + ownCss);
  const terminal = new Terminal({
    theme,
    fontFamily: 'ui-monospace, "SF Mono", Menlo, Consolas, "DejaVu Sans Mono", monospace',
    fontSize: 13,
    scrollback: 10_000,
    screenReaderMode: true,
    documentOverride: sheets.document,
  });
  const fit = new FitAddon();
  terminal.loadAddon(fit);
  terminal.open(parent);
  fit.fit();
  const encoder = new TextEncoder();
  terminal.onData((text) => onInput(encoder.encode(text)));
  terminal.onBinary((text) => onInput(Uint8Array.from(text, (character) => character.charCodeAt(0))));
  terminal.onResize(({ cols, rows }) => onResize(cols, rows));
  terminal.attachCustomKeyEventHandler((event) => {
    const copies = event.ctrlKey && event.code === 'KeyC' && terminal.hasSelection();
    const leaves = event.shiftKey && event.key === 'Escape';
    if (!copies && !leaves) return true;
    event.preventDefault();
    if (event.type !== 'keydown') return false;
    if (leaves) onLeave();
    else {
      void navigator.clipboard.writeText(terminal.getSelection());
      terminal.clearSelection();
    }
    return false;
  });
  const observer = new ResizeObserver(() => fit.fit());
  observer.observe(parent);
  return {
    write: (bytes) => terminal.write(bytes),
    focus: () => terminal.focus(),
    get columns() {
      return terminal.cols;
    },
    get rows() {
      return terminal.rows;
    },
    close() {
      observer.disconnect();
      terminal.dispose();
      sheets.clear();
    },
  };
}

/** xterm.js creates its spans with the global document, so this must patch all spans on the page. */
HTMLSpanElement.prototype.setAttribute = function (name: string, value: string) {
  if (name === 'style') this.style.cssText = value;
  else Element.prototype.setAttribute.call(this, name, value);
};

class OwnSheets {
  readonly #sheets = new Set<CSSStyleSheet>();
  /** A proxy of the page's document that intercepts the creation of style elements. */
  readonly document = new Proxy(document, {
    get: (target, name) => {
      if (name === 'createElement') return (tag: string) => this.#createElement(tag);
      const value = Reflect.get(target, name, target);
      return typeof value === 'function' ? value.bind(target) : value;
    },
  });

  add(text: string): CSSStyleSheet {
    const sheet = new CSSStyleSheet();
    sheet.replaceSync(text);
    this.#sheets.add(sheet);
    document.adoptedStyleSheets.push(sheet);
    return sheet;
  }

  clear(): void {
    document.adoptedStyleSheets = document.adoptedStyleSheets.filter((sheet) => !this.#sheets.has(sheet));
  }

  #createElement(tag: string): HTMLElement {
    if (tag !== 'style') return document.createElement(tag);
    const sheet = this.add('');
    const standIn = document.createElement('span');
    standIn.hidden = true;
    return Object.defineProperty(standIn, 'textContent', { set: (text: string) => sheet.replaceSync(text) });
  }
}
