//! What keeps users apart and bounds their streams, with topics and the live tail as examples.

use serde_json::json;

use crate::harness::Dev;
use crate::process::eventually;

const TAIL: &str = "/topics/t/tail";

fn with_topic(arguments: &[&str]) -> Dev {
    let dev = Dev::with_arguments(arguments);
    dev.api().post("/topics", json!({"name": "t"})).ok();
    eventually("the topic can be read", || dev.api().get("/topics/t/records").status == 200);
    dev
}

#[test]
fn a_stream_ends_with_its_session() {
    let dev = with_topic(&["--secure"]);
    let browser = dev.log_in("admin", &dev.password("admin"));
    let events = browser.events(TAIL);
    browser.delete("/session").ok();
    let (kind, fault) = events.last().expect("an event");
    assert_eq!((kind.as_str(), &fault["kind"]), ("fault", &json!("unauthenticated")));
}

#[test]
fn streams_are_bounded_and_end_with_their_clients() {
    let dev = with_topic(&[]);
    let api = dev.api();
    let mut open: Vec<_> =
        (0..100).map(|_| api.hold(TAIL)).take_while(|(status, _)| *status == 200).collect();
    assert!((16..=64).contains(&open.len()), "{}", open.len());
    assert!(api.get(TAIL).fault(503)["message"].to_string().contains("too many"));
    api.get("/topics").ok();
    open.pop();
    eventually("there is room again", || api.hold(TAIL).0 == 200);
    dev.node.signal("TERM");
    assert!(dev.node.wait().0.success());
}

#[test]
fn users_do_not_see_the_cached_results_of_others() {
    let dev = with_topic(&["--secure"]);
    let lists_topic = |user| dev.api_of(user).get("/topics").text().contains(r#""name":"t""#);
    assert_eq!([lists_topic("admin"), lists_topic("app"), lists_topic("admin")], [true, false, true]);
    dev.api_of("app").delete("/topics/t").fault(403);
}
