//! Programs as they were written for the first release. They must keep compiling without a change.

#![expect(dead_code, deprecated)]

mod exactly_once;
mod group_member;
mod signatures;

use klamm_client::group::{Assignor, words};

#[test]
fn renamed_items_keep_their_old_names() {
    let subscription = words::Subscription { topics: ["t".to_owned()].into(), ..Default::default() };
    let encoded = Assignor::Range.words(subscription.clone(), &Default::default());
    assert_eq!(words::Subscription::decode(encoded), Ok(subscription));
}
