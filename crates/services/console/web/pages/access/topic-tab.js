// The ACLs that apply to a topic, also through a prefix or `*`.

import { aclList, withAuthorizer } from './acls.js';

/** @import { Page } from '../../kit/parts.js' */

/** @param {Page} page */
export default function topicAccess({ params: { name } }) {
  const filter = () => ({ resource_type: 'topic', resource_name: name });
  const text = 'Only super users may use this topic, unless allow.everyone.if.no.acl.found is set.';
  return withAuthorizer(() => aclList({ filter, text, topic: name }));
}
