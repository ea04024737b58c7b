//! What a worker reads from other workers, through its group and its topics, and from clients of its API.

use klamm_base::percent;
use klamm_connect_worker::NewConnector;
use klamm_connect_worker::fuzzing::{
    Action, Assignment, ConfigRecord, ConfigState, Job, Metadata, Route, StatusRecord, View,
};
use klamm_http::Method;

use crate::input::{Input, seed};
use crate::parts::{Accepted, Part};
use crate::seeds::files;

pub const GROUP: Part = Part::new("group of workers", group, group_seeds);
pub const CONFIGS: Part = Part::new("config topic", configs, config_seeds);
pub const STATUSES: Part = Part::new("status topic", status, || recorded("status "));
pub const REQUESTS: Part = Part::new("requests to a worker", request, request_seeds);

/// Encoding a decoded value needs no more bytes than the input, and decodes to the same value.
fn group(input: Input<'_>) -> Accepted {
    let bytes = input.rest();
    let assignment = Assignment::decode(bytes);
    if let Some(written) = assignment.as_ref().map(Assignment::encode) {
        assert!(written.len() <= bytes.len());
        assert_eq!(Assignment::decode(&written), assignment);
    }
    let metadata = Metadata::decode(bytes);
    if let Some(written) = metadata.as_ref().map(Metadata::encode) {
        assert!(written.len() <= bytes.len());
        assert_eq!(Metadata::decode(&written), metadata);
    }
    (assignment.is_some() || metadata.is_some()).then_some(())
}

/// A key, and a value that is a tombstone if it is empty.
fn record<'a>(input: &mut Input<'a>) -> Option<(&'a str, Option<&'a [u8]>)> {
    let key = input.text()?;
    let value = Some(input.piece()).filter(|value| !value.is_empty());
    Some((key, value))
}

/// Each record can be written again, and the state has at most one job for each record, with a configuration.
fn configs(mut input: Input<'_>) -> Accepted {
    let mut state = ConfigState::default();
    let mut count = 0;
    let mut is_accepted = true;
    while !input.is_empty() {
        let (key, value) = record(&mut input)?;
        let record = ConfigRecord::decode(key, value);
        if let Some(own) = &record {
            let again = ConfigRecord::decode(&own.key(), own.value().as_deref().map(str::as_bytes));
            assert!(again == record, "{key}");
        }
        is_accepted &= record.is_some();
        state.replay(count, record);
        count += 1;
    }
    let jobs = state.jobs();
    assert!(jobs.len() as i64 <= count && jobs.iter().all(|job| state.version_of(job).is_some()));
    is_accepted.then_some(())
}

/// A decoded value stays the same when it is encoded and decoded again.
fn status(mut input: Input<'_>) -> Accepted {
    let (key, value) = record(&mut input)?;
    let record = StatusRecord::decode(key, value)?;
    let again = StatusRecord::decode(&record.key(), record.value().as_deref().map(str::as_bytes));
    assert_eq!(again, Some(record));
    Some(())
}

/// A path and a body. The name of a new connector is in its configuration, and leads to it in a path.
fn request(mut input: Input<'_>) -> Accepted {
    let method = input.pick(&[Method::Get, Method::Post, Method::Put, Method::Patch, Method::Delete]);
    let route = Route::of(method, input.text()?);
    let NewConnector { name, config, .. } = NewConnector::from_json(input.rest()).ok()?;
    assert_eq!(config["name"], name);
    if !name.is_empty() {
        let own = Route::of(Method::Get, &format!("/connectors/{}", percent::encode(&name)));
        assert_eq!(own, Ok(Route::Connector(name, Action::Show(View::Info))));
    }
    route.ok().map(drop)
}

fn group_seeds() -> Vec<Vec<u8>> {
    let assignment = Assignment {
        leader_id: "leader".to_owned(),
        leader_url: "http://leader:8083/".to_owned(),
        config_version: 7,
        assigned: [Job::connector("a"), Job::task("a", 0), Job::task("b", 1)].into(),
        revoked: [Job::task("a", 1)].into(),
        ..Assignment::default()
    };
    let joined = Metadata { current: Some(assignment.clone()), ..Metadata::default() };
    vec![assignment.encode().into(), joined.encode().into(), Metadata::default().encode().into()]
}

/// The records that Java has written to one of the topics.
fn recorded(kind: &str) -> Vec<Vec<u8>> {
    let text = String::from_utf8(files::read("crates/connect/worker/src/tests/java.txt")).expect("UTF-8");
    let records = text.lines().filter_map(|line| line.strip_prefix(kind)?.split_once(' '));
    records.map(|(key, value)| seed(&[], &[key.as_bytes(), value.as_bytes()], b"")).collect()
}

fn config_seeds() -> Vec<Vec<u8>> {
    let empty = br#"{"properties":{}}"#;
    let pieces: [&[u8]; 8] =
        [b"connector-a", empty, b"task-a-0", empty, b"commit-a", br#"{"tasks":1}"#, b"target-state-a", b""];
    vec![recorded("config ").concat(), seed(&[], &pieces, b"")]
}

fn request_seeds() -> Vec<Vec<u8>> {
    vec![
        seed(
            &[1],
            &[b"/connectors/"],
            br#"{"name":" a/b","config":{"tasks.max":1},"initial_state":"paused"}"#,
        ),
        seed(&[0], &[b"/connectors/a%20b/tasks/0/status"], "\u{feff}{\"name\":7,\"flag\":true}".as_bytes()),
    ]
}
