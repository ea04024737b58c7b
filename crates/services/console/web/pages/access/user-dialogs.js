// The dialogs that create and delete users and set passwords. A password is sent only when the change is applied.

import { session } from '../../kit/api.js';
import { changeDialog } from '../../kit/change.js';
import { copyButton } from '../../kit/code.js';
import { h } from '../../kit/dom.js';
import { checkbox, field, fieldRow, fieldset, input } from '../../kit/form.js';
import { count, name, plural } from '../../kit/format.js';
import { button } from '../../kit/parts.js';
import { notice, toast } from '../../kit/states.js';
import { path } from '../../kit/url.js';

/** @import { Request } from '../../kit/api.js' */
/** @import { Content } from '../../kit/dom.js' */
/** @import { Values } from '../../kit/form.js' */
/** @typedef {{ mechanism: string, iterations: number }} Credential */
/** @typedef {{ name: string, credentials: Credential[], acl_count: number | null, quotas: Record<string, { text: string }> | null }} User */

const MECHANISMS = ['SCRAM-SHA-256', 'SCRAM-SHA-512'];

/** @param {Credential[]} credentials */
export function credentialList(credentials) {
  return credentials.map(({ mechanism, iterations }) => h('div', null, mechanism, h('span', { class: 'muted' }, ` ${count(iterations)} iterations`)));
}

export function createDialog() {
  credentialsDialog({
    title: 'Create user', submit: 'Create', mechanisms: MECHANISMS, message: 'User created',
    first: field('Name', input({ name: 'name', required: true })),
    target: (values) => ({ method: 'POST', path: '/users', body: { name: values.name.trim() } }),
  });
}

/** @param {User} user */
export function passwordDialog(user) {
  credentialsDialog({
    title: ['Set password of ', name(user.name)], submit: 'Set password', message: 'Password set',
    mechanisms: user.credentials.map(({ mechanism }) => mechanism),
    first: user.name === session.user && notice('warning', 'This is your own user. Log in again with the new password.'),
    target: () => ({ method: 'PUT', path: path`/users/${user.name}/password` }),
  });
}

/**
 * @param {{ title: Content, submit: string, message: string, first: Content, mechanisms: string[], target: (values: Values) => Request }} options
 * `first` is shown above the password, and `mechanisms` are the API's default.
 */
function credentialsDialog({ title, submit, message, first, mechanisms, target }) {
  const password = input({ name: 'password', type: 'password', required: true, autocomplete: 'new-password' });
  const choices = MECHANISMS.map((value) => checkbox(value, { name: 'mechanisms', value, checked: mechanisms.includes(value) }));
  const iterations = input({ name: 'iterations', type: 'number', min: 4096, max: 16_384, placeholder: 'Optional' });
  changeDialog({
    title, submit,
    fields: [first, passwordField(password), fieldRow(fieldset('Mechanisms', h('div', { class: 'choices' }, choices)), field('Iterations', iterations))],
    request(values) {
      const named = values.mechanisms.join() === mechanisms.join() ? [] : values.mechanisms;
      return values.mechanisms.length ? withFields(target(values), { mechanisms: named, iterations: values.iterations }) : null;
    },
    pin: (request) => withFields(request, { password: password.value }),
    preview: ({ credentials, removed }) => h('div', null, credentialList(credentials), removed.length > 0 && `The user can no longer use ${removed.join(', ')}.`),
    done: () => toast(message),
  });
}

/** @param {Request} request @param {object} fields */
function withFields(request, fields) {
  return { ...request, body: { ...Object(request.body), ...fields } };
}

/** @param {HTMLInputElement} password */
function passwordField(password) {
  function generate() {
    const bytes = crypto.getRandomValues(new Uint8Array(24));
    // Letters and digits need no quotes in a shell or in a JAAS entry.
    Object.assign(password, { type: 'text', value: btoa(String.fromCharCode(...bytes)).replace(/\W/g, '') });
    password.dispatchEvent(new Event('input', { bubbles: true }));
  }
  return [
    field('Password', password, 'Save it now. The cluster stores only a hash.'),
    h('div', { class: 'row' }, button('Generate password', generate, { small: true }), copyButton(() => password.value, 'Copy password')),
  ];
}

/** @param {User} user */
export function deleteDialog(user) {
  changeDialog({
    title: ['Delete user ', name(user.name)], submit: 'Delete', confirm: user.name,
    description: 'The user can no longer log in. Open connections stay until they end or authenticate again.',
    request: () => ({ method: 'DELETE', path: path`/users/${user.name}` }),
    preview: ({ credentials, acl_count: acls }) => [
      h('div', null, credentialList(credentials)),
      acls > 0 && notice('info', `The cluster keeps ${plural(acls, 'ACL')} of this user.`, 'A new user of the same name would have the same rights.'),
      user.name === session.user && notice('warning', 'This is your own user.'),
    ],
    done: () => toast('User deleted'),
  });
}
