// Builds elements and redraws them. Strings always become text, never markup.
//
//   h('a', { href, class: ['chip', isOn && 'on'], onclick, style: { width: '40%' } }, 'text', child, [more], null)
//
// `patch(parent, () => content)` redraws in place: focus, selection, scroll positions, typed text and open details
// stay. Elements that the callback creates only describe the result, so handlers use `event.currentTarget` instead of
// such an element. Elements created outside of any such callback are used as they are. Give the items of a list a
// `key`; an element whose key changes is replaced.

/** @typedef {Node | string | number | boolean | null | undefined | ContentList} Content */
/** @typedef {Content[]} ContentList */
/** @typedef {Record<string, any>} Props */

/** @type {WeakMap<Node, Props>} */
const propsOf = new WeakMap();
/** Elements that `patch` may change or merge. @type {WeakSet<Node>} */
const drawn = new WeakSet();
/** Stand-ins for elements that stay in the document while their new parent is described. @type {WeakMap<Node, Node>} */
const standIns = new WeakMap();
const PROPERTIES = ['value', 'checked', 'selected', 'open'];
let isDrawing = false;

/**
 * @template {keyof HTMLElementTagNameMap} T
 * @param {T} tag @param {Props | null} [props] @param {...Content} children
 * @returns {HTMLElementTagNameMap[T]}
 */
export function h(tag, props, ...children) {
  return fill(document.createElement(tag), props ?? {}, children);
}

/**
 * @template {keyof SVGElementTagNameMap} T
 * @param {T} tag @param {Props | null} [props] @param {...Content} children
 * @returns {SVGElementTagNameMap[T]}
 */
export function svg(tag, props, ...children) {
  return fill(document.createElementNS('http://www.w3.org/2000/svg', tag), props ?? {}, children);
}

/** @template {HTMLElement | SVGElement} E @param {E} element @param {Props} props @param {Content} children */
function fill(element, props, children) {
  element.append(...nodes(children));
  for (const [name, value] of Object.entries(props)) setProp(element, name, value);
  propsOf.set(element, props);
  if (isDrawing) drawn.add(element);
  return element;
}

/** @param {HTMLElement | SVGElement} element @param {string} name @param {any} value */
function setProp(element, name, value) {
  if (value == null || name === 'key') return;
  if (name.startsWith('on')) element.addEventListener(name.slice(2), dispatch);
  else if (name === 'style') for (const key in value) element.style.setProperty(key, value[key]);
  else if (name === 'class') element.setAttribute(name, [value].flat().filter(Boolean).join(' '));
  else if (PROPERTIES.includes(name)) Reflect.set(element, name, value);
  else if (typeof value === 'boolean' && !name.startsWith('aria-')) element.toggleAttribute(name, value);
  else element.setAttribute(name, value);
}

/** @this {Element} @param {Event} event */
function dispatch(event) {
  propsOf.get(this)?.[`on${event.type}`]?.(event);
}

/** @param {Content} content @returns {Node[]} */
function nodes(content) {
  if (content == null || typeof content === 'boolean' || content === '') return [];
  if (Array.isArray(content)) return content.flatMap(nodes);
  if (!(content instanceof Node)) return [new Text(String(content))];
  if (!isDrawing || !content.parentNode) return [content];
  const standIn = new Comment();
  standIns.set(standIn, content);
  return [standIn];
}

/** Makes the result of `draw` the content of `parent`. @param {Element} parent @param {() => Content} draw */
export function patch(parent, draw) {
  const wanted = drawing(true, () => nodes(draw()));
  drawing(false, () => mergeChildren(parent, wanted));
}

/** @template T @param {boolean} state @param {() => T} run */
function drawing(state, run) {
  const before = isDrawing;
  isDrawing = state;
  try {
    return run();
  } finally {
    isDrawing = before;
  }
}

/** Nodes of the same kind can be merged. @param {Node} node */
function kindOf(node) {
  if (node instanceof Text) return 'text';
  const props = propsOf.get(node);
  return drawn.has(node) ? `${node.nodeName} ${props?.key ?? props?.name} ${props?.type}` : node;
}

/** @param {Element} parent @param {Node[]} wanted */
function mergeChildren(parent, wanted) {
  /** @type {Map<string | Node, ChildNode[]>} */
  const unused = Map.groupBy([...parent.childNodes].toReversed(), kindOf);
  const children = wanted.map((node) => {
    const old = unused.get(kindOf(node))?.pop();
    return old && old !== node ? merge(old, node) : resolve(node);
  });
  const used = new Set(children);
  for (const child of Array.from(parent.childNodes)) if (!used.has(child)) child.remove();
  place(parent, children);
}

/** The child with the focus is never moved, because it would lose it. @param {Element} parent @param {Node[]} children */
function place(parent, children) {
  let next = parent.firstChild;
  for (const child of children) {
    const stays = child === next || (child.parentNode === parent && child.contains(document.activeElement));
    if (stays) next = child.nextSibling;
    else parent.insertBefore(child, next);
  }
}

/** Replaces the stand-ins in a new node. @param {Node} node @returns {Node} */
function resolve(node) {
  if (drawn.has(node)) {
    for (const child of Array.from(node.childNodes)) {
      const real = resolve(child);
      if (real !== child) child.replaceWith(real);
    }
  }
  return standIns.get(node) ?? node;
}

/** @param {any} old @param {any} node @returns {Node} */
function merge(old, node) {
  if (old instanceof Text) {
    if (old.data !== node.data) old.data = node.data;
  } else if (old instanceof Widget) {
    old.show(node.options);
  } else {
    mergeAttributes(old, node);
    mergeChildren(old, [...node.childNodes]);
    mergeProps(old, propsOf.get(node) ?? {});
  }
  return old;
}

/** @param {HTMLElement} old @param {HTMLElement} node */
function mergeAttributes(old, node) {
  for (const name of new Set([...old.getAttributeNames(), ...node.getAttributeNames()])) {
    const value = node.getAttribute(name);
    if (name === 'open' || value === old.getAttribute(name)) continue;
    if (name === 'style') old.style.cssText = node.style.cssText;
    else if (value === null) old.removeAttribute(name);
    else old.setAttribute(name, value);
  }
}

/** What the user can change is overwritten only if its description has changed. @param {HTMLElement} old @param {Props} props */
function mergeProps(old, props) {
  const before = propsOf.get(old) ?? {};
  for (const [name, value] of Object.entries(props)) {
    const isChanged = PROPERTIES.includes(name) && value !== before[name] && value !== Reflect.get(old, name);
    if (isChanged || name.startsWith('on')) setProp(old, name, value);
  }
  propsOf.set(old, props);
}

class Widget extends HTMLElement {
  /** @type {any} */ options;
  /** @type {((host: HTMLElement, signal: AbortSignal) => (options: any) => void) | undefined} */ start;
  /** @type {((options: any) => void) | undefined} */ #update;
  /** @type {AbortController | undefined} */ #life;

  connectedCallback() {
    if (this.#life || !this.isConnected) return;
    const { signal } = (this.#life = new AbortController());
    this.#update = drawing(false, () => this.start?.(this, signal));
    this.show(this.options);
  }

  // An element that is only moved is connected again at once.
  disconnectedCallback() {
    queueMicrotask(() => {
      if (this.isConnected) return;
      this.#life?.abort();
      this.#life = this.#update = undefined;
    });
  }

  /** @param {any} options */
  show(options) {
    this.options = options;
    this.#update?.(options);
  }
}
customElements.define('klamm-widget', Widget);
let widgets = 0;

/**
 * Defines a part with state of its own that survives `patch`. `start` runs when the part enters the document, and its
 * signal ends when it leaves. The function that `start` returns gets the options at first and at each redraw.
 * @template O
 * @param {(host: HTMLElement, signal: AbortSignal) => (options: O) => void} start
 * @returns {(options: O, key?: unknown) => HTMLElement}
 */
export function widget(start) {
  const id = widgets++;
  return (options, key) => fill(Object.assign(new Widget(), { start, options }), { key: `${id} ${key}` }, []);
}

let ids = 0;

/** An id for `aria-describedby` and the like. */
export function uniqueId() {
  return `id-${ids++}`;
}
