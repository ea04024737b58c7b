//! Several workers, rebalances and logins.

use serde_json::json;

use super::shell;
use super::worker::{NO_RESPONSE, Worker};
use crate::harness::{Ran, Shell};
use crate::process::free_port;

const PAUSE: &str = "PUT /connectors/in/pause";

#[test]
fn a_change_that_may_have_arrived_is_not_sent_again() {
    let (first, second) = (Worker::start(), Worker::start());
    let shell = shell(&format!("http://127.0.0.1:{},{},{}", free_port(), first.url, second.url));
    first.respond(PAUSE, 1, NO_RESPONSE, "");
    assert!(shell.fails("connector pause in").contains("may have taken effect"));
    assert_eq!((first.changed_paths().len(), second.seen().len()), (1, 0));

    first.respond(PAUSE, 1, 500, json!({"error_code": 500, "message": "Request timed out"}));
    assert!(shell.fails("connector pause in").contains("may have taken effect"));
    assert_eq!((first.changed_paths().len(), second.seen().len()), (1, 0));

    first.respond("GET /connectors/in", 1, NO_RESPONSE, "");
    shell.ok("connector pause in");
    assert_eq!((first.changed_paths().len(), second.changed_paths().len()), (0, 1));
}

#[test]
fn a_rebalance_is_awaited_until_the_timeout() {
    let worker = Worker::start();
    let shell = shell(&worker.url);
    let message = "Cannot complete request because of a conflicting operation (e.g. worker rebalance)";
    let conflict = json!({"error_code": 409, "message": message});
    worker.respond(PAUSE, 2, 409, &conflict);
    shell.ok("connector pause in --timeout 1m");
    assert_eq!(worker.changed_paths(), [PAUSE; 3]);
    worker.respond(PAUSE, usize::MAX, 409, &conflict);
    assert!(shell.fails("connector pause in --timeout 2s").contains("rebalancing"));
}

#[test]
fn a_login_goes_only_to_the_workers_for_which_it_was_given() {
    let (own, other, shell) = (Worker::start(), Worker::start(), Shell::new());
    let login = |worker: &Worker| worker.seen().pop().unwrap().authorization;
    let profile = format!("-b 127.0.0.1:{} --connect-url {}", free_port(), own.url);
    shell.ok(&format!("profile create a {profile} -X connect.basic.auth.user.info=ann:hunter2"));
    assert!(!shell.ok("profile describe").contains("hunter2"));
    for options in [String::new(), format!("--connect-url {}/", own.url)] {
        shell.ok(&format!("connector plugins {options}"));
        assert_eq!(login(&own).as_deref(), Some("Basic YW5uOmh1bnRlcjI="));
    }
    shell.ok(&format!("connector plugins --connect-url {}", other.url));
    assert_eq!(login(&other), None);
    assert_eq!(
        Ran::of(shell.command("connector plugins").env("KLAMM_CONNECT_URL", &other.url), b"").status,
        0
    );
    assert_eq!(login(&other), None);
    shell.ok("connector plugins -X connect.bearer.auth.token=t");
    assert_eq!(login(&own).as_deref(), Some("Bearer t"));

    let with_login = other.url.replace("//", "//ann:hunter2@");
    let ran = shell.run(&format!("connector pause in --dry-run -o json --connect-url {with_login}"));
    assert!(ran.status == 0 && !format!("{ran:?}").contains("hunter2") && login(&other).is_some(), "{ran:?}");
    own.respond("GET /connector-plugins", 1, 401, "");
    assert!(shell.fails("connector plugins").contains("connect.basic.auth.user.info"));
}

#[test]
fn other_servers_are_not_taken_for_workers() {
    let worker = Worker::start();
    for (status, body) in [(200, "<html>"), (200, "[]"), (200, ""), (404, "<html>"), (404, "{}")] {
        worker.respond("GET /connectors?expand=info", 1, status, body);
        assert!(shell(&worker.url).fails("connector list").contains("Kafka Connect"), "{status} {body}");
    }
    assert!(Shell::new().fails("connector list -b 127.0.0.1:1").contains("--connect-url"));
}
