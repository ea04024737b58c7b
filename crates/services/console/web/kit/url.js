// Addresses, and the state of a view in the address.
//
//   h('a', { href: path`/groups/${id}` }, ..)    links need no handler
//   navigate(withQuery('/topics', { search }))
//   param('tab'); setParams({ tab: 'lag', offset: null })

/** @typedef {Record<string, string | number | boolean | null | undefined | (string | number)[]>} Query */

/** Encodes each value as one segment, for pages and for the API. @param {TemplateStringsArray} parts @param {...(string | number)} values */
export function path(parts, ...values) {
  return String.raw({ raw: parts }, ...values.map((value) => encodeSegment(String(value))));
}

/** Browsers remove the segments `.` and `..`, even encoded ones, so a `~` protects them. @param {string} name */
function encodeSegment(name) {
  return (/^(\.*$|~)/.test(name) ? '~' : '') + encodeURIComponent(name.toWellFormed());
}

/** @param {string} segment */
export function decodeSegment(segment) {
  return decodeURIComponent(segment.replace(/^~/, ''));
}

/** Leaves out `null`, `undefined`, `false` and `''`. A list repeats its name. @param {string} address @param {Query} [query] */
export function withQuery(address, query = {}) {
  const [base, present] = address.split('?');
  const search = new URLSearchParams(present);
  for (const [name, values] of Object.entries(query)) {
    search.delete(name);
    for (const value of [values].flat()) if (value || value === 0) search.append(name, String(value));
  }
  return search.size ? `${base}?${search}` : base;
}

/** A parameter of the page's address, or `''`. @param {string} name */
export function param(name) {
  return new URLSearchParams(location.search).get(name) ?? '';
}

/** Changes parameters of the page's address. Nothing is redrawn, and the history does not grow. @param {Query} changes */
export function setParams(changes) {
  history.replaceState(history.state, '', withQuery(location.pathname + location.search, changes));
}

/** Opens a page. @param {string} address @param {{ replace?: boolean }} [options] */
export function navigate(address, { replace = false } = {}) {
  history.replaceState({ scrollY }, '');
  if (replace) history.replaceState(null, '', address);
  else history.pushState(null, '', address);
  dispatchEvent(new PopStateEvent('popstate'));
}
