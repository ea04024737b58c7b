// Code, JSON and commands, with a button that copies them.

import { h, patch, widget } from './dom.js';
import { visibleText } from './format.js';
import { iconButton } from './parts.js';

/** @import { Content } from './dom.js' */

/** Browsers have `navigator.clipboard` only with HTTPS and on localhost. @param {string} text @param {HTMLElement} near */
async function copy(text, near) {
  if (navigator.clipboard) return navigator.clipboard.writeText(text);
  const area = near.appendChild(h('textarea', { class: 'visually-hidden', value: text }));
  area.select();
  document.execCommand('copy');
  area.remove();
  near.querySelector('button')?.focus();
}

/** @typedef {{ text: string | (() => string), label: string }} Copy */

const copyWidget = widget((host) => {
  /** @type {Copy} */ let options;
  const draw = (result = '') => patch(host, () => [
    iconButton(result === 'Copied' ? 'check' : result ? 'warning' : 'copy', options.label, onclick),
    h('span', { class: 'visually-hidden', role: 'status' }, result),
  ]);
  async function onclick() {
    const text = typeof options.text === 'string' ? options.text : options.text();
    draw(await copy(text, host).then(() => 'Copied', () => 'The browser does not allow copying'));
    setTimeout(draw, 1500);
  }
  host.className = 'copy';
  return (/** @type {Copy} */ latest) => {
    options = latest;
    if (!host.firstChild) draw();
  };
});

/** @param {Copy['text']} text @param {string} [label] */
export function copyButton(text, label = 'Copy') {
  return copyWidget({ text, label }, label);
}

/** @param {string} text @param {string} label @param {Content} content */
function block(text, label, content) {
  return h('div', { class: 'code' },
    h('pre', { tabindex: 0, role: 'group', 'aria-label': label }, content), copyButton(text, `Copy ${label.toLowerCase()}`));
}

/** Text that keeps its lines, wraps, and scrolls if it is long. @param {string} text @param {string} [label] */
export function code(text, label = 'Text') {
  return block(text, label, visibleText(text));
}

/** @param {string} text */
export function command(text) {
  return block(text, 'Command', h('span', { class: 'prompt' }, visibleText(text)));
}

/** Maximum length of JSON that gets colours. Each token is an element. */
const MAX_COLOURED = 100_000;
const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"(?:\s*:)?|[{[]\s*[}\]]|[{}[\],]|[^\s"{}[\],]+/g;

/** Indents JSON text without parsing it, so that large numbers and repeated keys stay as they are. @param {string} text */
function indented(text) {
  let depth = 0;
  const newline = () => `\n${'  '.repeat(Math.min(40, Math.max(0, depth)))}`;
  return (text.match(TOKEN) ?? []).flatMap((token) => {
    if (token === '{' || token === '[') depth++;
    if (token === '}' || token === ']') return depth--, [newline(), token];
    if ('{[,'.includes(token)) return [token, newline()];
    return token.endsWith(':') ? [token, ' '] : [token];
  });
}

/** @param {string} token */
function coloured(token) {
  if (/^[\s{}[\],]/.test(token)) return token;
  const kind = token.endsWith(':') ? 'key' : token.startsWith('"') ? 'string' : 'literal';
  return h('span', { class: `json-${kind}` }, visibleText(token));
}

/** @param {string} text Valid JSON. @param {string} [label] */
export function json(text, label = 'JSON') {
  if (text.length > MAX_COLOURED) return code(text, label);
  return block(text, label, indented(text).map(coloured));
}
