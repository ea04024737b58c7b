// The login page, for a user of the cluster with a password or a token.

import { api, session } from '../kit/api.js';
import { h, patch } from '../kit/dom.js';
import { field, input, readForm } from '../kit/form.js';
import { button, segmented } from '../kit/parts.js';
import { faultNotice, notice } from '../kit/states.js';
import { logo } from './frame.js';

/** @param {string} method */
function credentials(method) {
  if (method === 'token') return field('Token', input({ name: 'token', type: 'password', required: true }), 'An OAuth bearer token.');
  return [
    field('User', input({ name: 'user', required: true, autocomplete: 'username' })),
    field('Password', input({ name: 'password', type: 'password', required: true, autocomplete: 'current-password' })),
  ];
}

/** @param {() => void} loggedIn */
export function loginPage(loggedIn) {
  /** @type {string} */ let method = session.methods[0];
  /** @type {any} */ let fault;
  const form = h('form', { class: 'stack', method: 'post', onsubmit });

  /** @param {Event} event */
  function onsubmit(event) {
    event.preventDefault();
    api.post('/session', readForm(form)).then(loggedIn, (refusal) => draw(method, refusal));
  }

  /** @param {string} chosen @param {unknown} [refusal] */
  function draw(chosen, refusal) {
    [method, fault] = [chosen, refusal];
    patch(form, () => [
      session.methods.length > 1 && segmented('Method', [['password', 'Password'], ['token', 'Token']], method, draw),
      credentials(method),
      h('div', { role: 'alert', key: 'fault' }, fault && faultNotice(fault)),
      button('Log in', null, { type: 'submit', kind: 'primary' }),
    ]);
  }

  document.title = 'Log in · Klamm';
  draw(method);
  return h('main', { class: 'login' }, h('div', { class: 'brand' }, logo()),
    h('div', { class: 'card stack' },
      h('div', null, h('h1', null, 'Log in'), h('p', { class: 'muted' }, 'Use your credentials for the cluster. Its ACLs decide what you can see and change.')),
      method ? form : notice('warning', 'This node has no login method.', 'Enable SCRAM, PLAIN or OAUTHBEARER on a listener.')));
}
