//! Tests of the whole crate, with a clock of their own.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};

use serde_json::{Value, json};

use super::*;

struct Rig {
    audit: Audit,
    now_ms: Arc<AtomicI64>,
}

impl Rig {
    fn new() -> Rig {
        let now_ms = Arc::new(AtomicI64::new(100 * HOUR_MS));
        let clock = now_ms.clone();
        let audit = Audit::new(
            TopicPatterns::default(),
            Default::default(),
            move || clock.load(Ordering::Relaxed),
            || {},
        );
        let rig = Rig { audit, now_ms };
        assert_eq!(rig.take()[0]["metadata"]["event_code"], "start");
        rig
    }

    fn pass(&self, ms: i64) {
        self.now_ms.fetch_add(ms, Ordering::Relaxed);
    }

    fn lines(&self) -> String {
        let origin = Origin { name: "node-1".into(), host: "h".into() };
        let mut text = String::new();
        self.audit.take(false).iter().for_each(|entry| entry.write_line(&origin, 1, &mut text));
        text
    }

    fn take(&self) -> Vec<Value> {
        self.lines().lines().map(|line| serde_json::from_str(line).unwrap()).collect()
    }
}

fn client(user: &str) -> Client {
    Client::new(Service::Broker, user, [10, 0, 0, 1].into())
}

fn event(user: &str, topic: &str) -> Event {
    let resources = vec![Resource::new("topic", topic)];
    Event { client: client(user), operation: "DeleteTopics".into(), activity: Activity::Delete, resources }
}

/// Number of events that the lines stand for.
fn total(events: &[Value]) -> u64 {
    events.iter().map(|event| event["count"].as_u64().unwrap_or(1)).sum()
}

#[test]
fn logins_and_access_are_written_once_an_hour_and_each_failed_login_is() {
    let rig = Rig::new();
    for _ in 0..2 {
        for user in ["a", "b", "a"] {
            rig.audit.login(&client(user), "PLAIN");
            rig.audit.access(event(user, "t"));
        }
        assert_eq!(rig.take().len(), 4);
        rig.pass(HOUR_MS);
    }
    (0..3).for_each(|_| rig.audit.failed_login(&client("a"), "PLAIN", "wrong password"));
    let events = rig.take();
    assert_eq!(events.len(), 3);
    assert_eq!(events[0]["user"], json!({"name": "a"}), "a claimed name is no principal");
}

#[test]
fn a_denial_is_written_at_once_and_its_repetitions_as_a_count() {
    let rig = Rig::new();
    (0..5).for_each(|_| rig.audit.denial(event("a", "t"), "403"));
    assert_eq!(total(&rig.take()), 1);
    rig.pass(60_000);
    let events = rig.take();
    assert_eq!((events.len(), total(&events)), (1, 4));
    assert_eq!(events[0]["resources"][0]["name"], "t");
}

#[test]
fn one_client_cannot_hide_the_denials_of_another_or_cause_a_loss() {
    let rig = Rig::new();
    (0..20_000).for_each(|number| rig.audit.denial(event("flood", &format!("t{number}")), "403"));
    (0..20_000).for_each(|number| rig.audit.failed_login(&client(&format!("u{number}")), "PLAIN", "unknown"));
    rig.audit.denial(event("quiet", "secret"), "403");
    rig.pass(60_000);
    let events = rig.take();
    assert!(events.len() < 2_000, "{}", events.len());
    assert_eq!(total(&events), 40_001);
    assert!(events.iter().any(|event| event["resources"][0]["name"] == "secret"));
    assert!(rig.audit.trouble().is_none());
}

#[test]
fn a_flood_of_denials_pushes_out_no_change_and_its_losses_are_counted() {
    let rig = Rig::new();
    let denied = Outcome::Denied("403".into());
    (0..20_000).for_each(|number| rig.audit.change(event(&format!("u{number}"), "t").with_outcome(&denied)));
    rig.audit.change(event("admin", "orders").with_outcome(&Outcome::Success));
    let events = rig.take();
    let [.., change, lost] = &events[..] else { panic!("no events") };
    assert_eq!(change["resources"][0]["name"], "orders");
    assert_eq!(lost["metadata"]["event_code"], "lost");
    assert_eq!(lost["count"], rig.audit.lost());
    assert_eq!(total(&events), 20_001);
    assert!(rig.audit.trouble().is_some_and(|trouble| trouble.cause.contains("were lost")));
    rig.pass(HOUR_MS);
    assert!(rig.audit.trouble().is_none());
}

#[test]
fn a_change_that_may_have_been_made_is_never_only_counted() {
    let rig = Rig::new();
    (0..2_000).for_each(|number| rig.audit.denial(event("a", &format!("t{number}")), "403"));
    rig.audit.change(event("a", "orders").with_outcome(&Outcome::InDoubt("REQUEST_TIMED_OUT".into())));
    assert_eq!(rig.take().pop().unwrap()["resources"][0]["name"], "orders");
}

#[test]
fn padding_does_not_hide_a_change_and_lines_stay_short() {
    let rig = Rig::new();
    let failed =
        Resource { outcome: Outcome::Failed("X".into()), ..Resource::new("topic", "x".repeat(30_000)) };
    let mut padded = event("a", "orders").with_outcome(&Outcome::Success);
    padded.resources.splice(0..0, vec![failed; 2_000]);
    rig.audit.change(padded);
    let lines = rig.lines();
    assert!(lines.len() < 1 << 20 && lines.lines().all(|line| line.len() < 8 << 10));
    let first: Value = serde_json::from_str(lines.lines().next().unwrap()).unwrap();
    assert_eq!(first["resources"][0], json!({"type": "topic", "name": "orders", "data": {"result": "OK"}}));
    assert_eq!((&first["status"], &first["metadata"]["is_truncated"]), (&json!("Partial"), &json!(true)));
}

#[test]
fn the_text_of_clients_stays_text() {
    let rig = Rig::new();
    let text = "a\"}\n{\"time\":1}\r\u{1b}[2J\u{7f}\u{85}\u{9b}\u{2028}\u{202e}ü";
    rig.audit.change(event(text, text).with_outcome(&Outcome::Success));
    let line = rig.lines();
    assert!(line.trim_end().chars().all(|it| it == 'ü' || it.is_ascii_graphic() || it == ' '), "{line}");
    let read: Value = serde_json::from_str(&line).unwrap();
    assert_eq!((&read["actor"]["user"]["name"], &read["resources"][0]["name"]), (&json!(text), &json!(text)));
}

#[test]
fn a_change_without_a_result_is_written_too() {
    let rig = Rig::new();
    drop(rig.audit.begin(event("a", "left")));
    rig.audit.begin(event("a", "done")).finish(204);
    rig.audit.begin(event("a", "same")).cancel();
    let statuses = Vec::from_iter(rig.take().iter().map(|event| event["status"].clone()));
    assert_eq!(statuses, ["Unknown", "Success"]);
}

#[test]
fn a_writer_that_takes_nothing_is_a_trouble() {
    let rig = Rig::new();
    rig.audit.login(&client("a"), "PLAIN");
    assert!(rig.audit.trouble().is_none());
    rig.pass(31_000);
    assert!(rig.audit.trouble().is_some_and(|trouble| trouble.cause.contains("hangs")));
    rig.take();
    assert!(rig.audit.trouble().is_none());
}
