//! Tests of the API that need no broker. Those that need one are in `tests/it/client_api` of the repository.

mod config;
mod documentation;
mod formats;
mod futures;

/// Programs as they were written for the first release. They must keep compiling without a change.
#[expect(dead_code, deprecated)]
#[path = "../earlier"]
mod earlier {
    mod exactly_once;
    mod group_member;
}
