//! The Schema Registry: requests to its API, the records of `_schemas`, and the messages of its group.

use klamm_http::{Head, Method, Request, Response};
use klamm_registry::api::{Call, Context, decide};
use klamm_registry::fuzzing::{Identity, assign, writer_of};
use klamm_registry::subjects::{Level, State};

use crate::Target;
use crate::input::{Input, seed, seeds_of};
use crate::parts::{self, Accepted, Part};

pub const TARGET: Target = Target {
    name: "registry",
    meaning: "requests to the Schema Registry between records of its topic; the messages of its group",
    run: |input| parts::run(PARTS, input),
    seeds: || parts::seeds(PARTS),
};

/// Compiled regular expressions may take 128 MiB for each JSON Schema.
pub const PARTS: &[Part] = &[
    Part::new("requests and records", history, history_seeds).with_memory_mib(512),
    Part::new("election", election, || seeds_of(&[], &[MEMBER, ASSIGNMENT])),
];

const MEMBER: &str = r#"{"host":"[::1]","port":8081,"master_eligibility":true,"scheme":"https","version":1}"#;
const ASSIGNMENT: &str = r#"{"error":0,"master":"m","master_identity":{"host":"a","port":1,"master_eligibility":true},"version":1}"#;
/// Maximum number of requests and records in one input.
const STEPS_MAX: usize = 32;

#[derive(Clone, Copy, PartialEq)]
enum Step {
    /// A target and a body follow.
    Request(Method),
    /// The key and the value of another writer follow. An empty value is a tombstone.
    Record,
}

const GET: Step = Step::Request(Method::Get);
const POST: Step = Step::Request(Method::Post);
const PUT: Step = Step::Request(Method::Put);
const DELETE: Step = Step::Request(Method::Delete);
const STEPS: [Step; 5] = [GET, POST, PUT, DELETE, Step::Record];

/// Requests are decided on a state that any records may have changed.
fn history(mut input: Input<'_>) -> Accepted {
    let mut state = State::default();
    let mut has_other_writer = false;
    let mut is_accepted = true;
    for _ in 0..STEPS_MAX {
        if input.is_empty() {
            break;
        }
        match input.pick(&STEPS) {
            Step::Request(method) => {
                let request = Request::new(Head::new(method, input.text()?), input.piece().to_vec());
                let response = respond(&mut state, &request, has_other_writer);
                is_accepted &= !is_refusal(&response);
            }
            Step::Record => {
                has_other_writer = true;
                if let Err(skipped) = state.replay(input.piece(), Some(input.piece())) {
                    assert!(!skipped.to_string().contains(char::is_control), "{skipped:?}");
                    is_accepted = false;
                }
            }
        }
    }
    is_accepted.then_some(())
}

/// Only changes that succeed have records, and the registry can apply its own.
fn respond(state: &mut State, request: &Request, has_other_writer: bool) -> Response {
    let call = match Call::parse(request) {
        Ok(call) => call,
        Err(response) => return response,
    };
    let context = Context {
        schema_bytes_max: 2000,
        default_level: Level::Backward,
        modes_mutable: true,
        cluster_id: "cluster",
        group_id: "group",
        allows: &|_, _| true,
    };
    let decision = decide(state, &call, &context);
    assert!(decision.records.is_empty() || (call.is_write() && !is_refusal(&decision.response)));
    for (key, value) in &decision.records {
        let replayed = state.replay(key, value.as_deref());
        // Another writer may have given one id to two schemas.
        assert!(replayed.is_ok() || has_other_writer, "{replayed:?}");
    }
    decision.response
}

/// Also checks that a refusal has the form that clients read.
fn is_refusal(response: &Response) -> bool {
    if response.status.code() < 400 {
        return false;
    }
    let body: serde_json::Value = serde_json::from_slice(&response.body).expect("a refusal is JSON");
    assert!(body["error_code"].is_i64() && body["message"].is_string(), "{body}");
    true
}

/// An address is written and read again the same, and a single member writes if it is eligible.
fn election(input: Input<'_>) -> Accepted {
    let bytes = input.rest();
    let identity = Identity::decode(bytes).or_else(|| Some(writer_of(bytes)?.1))?;
    let metadata = identity.encode();
    assert_eq!(Identity::decode(&metadata).as_ref(), Some(&identity));
    let writer = writer_of(&assign([("member", &metadata[..])].into_iter()));
    assert_eq!(writer, identity.is_eligible.then(|| ("member".to_owned(), identity)));
    Some(())
}

const VERSIONS: &[(Step, &str, &str)] = &[
    (
        POST,
        "/subjects/a/versions?normalize=true",
        r#"{"schema":"\"int\"","metadata":{"properties":{"k":"v"}}}"#,
    ),
    (POST, "/compatibility/subjects/a/versions/latest?verbose=true", r#"{"schema":"\"long\""}"#),
    (POST, "/subjects/a/versions", r#"{"schema":"\"long\""}"#),
    (GET, "/subjects/a/metadata?key=k&value=v", ""),
    (GET, "/schemas?subjectPrefix=a&offset=1&limit=1&deleted=true", ""),
    (DELETE, "/subjects/a/versions/1", ""),
    (DELETE, "/subjects/a/versions/1?permanent=true", ""),
];
const REFERENCES: &[(Step, &str, &str)] = &[
    (POST, "/contexts/c/subjects/a/versions", r#"{"schemaType":"JSON","schema":"{}"}"#),
    (
        POST,
        "/subjects/:.c:b/versions",
        r#"{"schemaType":"JSON","schema":"{\"$ref\":\"a.json\"}","references":[{"name":"a.json","subject":"a","version":1}]}"#,
    ),
    (GET, "/subjects/:.c:a/versions/1/referencedby", ""),
    (GET, "/contexts/c/schemas/ids/2/versions", ""),
];
const SETTINGS: &[(Step, &str, &str)] = &[
    (PUT, "/config/b", r#"{"compatibility":"FULL_TRANSITIVE","alias":"a","normalize":true}"#),
    (PUT, "/mode/a?force=true", r#"{"mode":"IMPORT"}"#),
    (POST, "/subjects/a/versions", r#"{"schemaType":"PROTOBUF","schema":"message M {}","id":7,"version":3}"#),
    (GET, "/subjects/b/versions/3/schema?format=serialized", ""),
    (DELETE, "/config/b", ""),
];
const RECORDS: &[(Step, &str, &str)] = &[
    (
        Step::Record,
        r#"{"keytype":"SCHEMA","subject":"a","version":1,"magic":1}"#,
        r#"{"subject":"a","version":1,"id":5,"schema":"\"int\"","deleted":false,"ruleSet":{"domainRules":[]}}"#,
    ),
    (Step::Record, r#"{"keytype":"CONFIG","subject":null,"magic":0}"#, r#"{"compatibilityLevel":"NONE"}"#),
    (Step::Record, r#"{"keytype":"MODE","subject":"b","magic":0}"#, r#"{"mode":"READONLY"}"#),
    (Step::Record, r#"{"keytype":"CONTEXT","context":".c","magic":0}"#, r#"{"context":".c"}"#),
    (GET, "/schemas/ids/5", ""),
    (Step::Record, r#"{"keytype":"DELETE_SUBJECT","subject":"a","magic":0}"#, r#"{"version":1}"#),
    (Step::Record, r#"{"keytype":"CLEAR_SUBJECT","subject":"a","magic":0}"#, "{}"),
    (Step::Record, r#"{"keytype":"NOOP","magic":0}"#, ""),
];

fn history_seeds() -> Vec<Vec<u8>> {
    let encoded = |(step, name, body): &(Step, &str, &str)| {
        let index = STEPS.iter().position(|known| known == step).expect("one of the steps");
        seed(&[index as u8], &[name.as_bytes(), body.as_bytes()], b"")
    };
    [VERSIONS, REFERENCES, SETTINGS, RECORDS].map(|steps| steps.iter().flat_map(encoded).collect()).into()
}
