//! The audit log of a node and its services, and `klamm audit`. `interop/security/audit` tries every API and route.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use serde_json::Value;

use crate::harness::{Dev, Shell};

fn columns(events: &Value, pointers: &[&str]) -> Vec<String> {
    let text =
        |event: &Value, pointer| event.pointer(pointer).and_then(Value::as_str).unwrap_or("-").to_owned();
    let row = |event| Vec::from_iter(pointers.iter().map(|pointer| text(event, pointer))).join(" ");
    events.as_array().unwrap().iter().map(row).collect()
}

#[test]
fn the_log_tells_who_has_touched_a_topic_and_has_no_secret() {
    let folder = tempfile::tempdir().unwrap();
    let log = folder.path().join("audit.log");
    let dev = Dev::with(&format!(
        "--secure --override klamm.audit.log={} --override klamm.audit.topics=pay*",
        log.display()
    ));
    dev.ok("topic create payments -c retention.ms=5000000");
    dev.ok("topic create other");
    for topic in ["payments", "payments", "other"] {
        dev.ok(&format!("record produce {topic} planted-record"));
    }
    dev.run_with_input("user create carol --password-stdin", "planted-password\n");
    dev.app().fails("record produce payments planted-record");
    dev.ok("topic delete payments --yes");
    let metadata = fs::metadata(dev.dir().join("__cluster_metadata-0")).unwrap();
    assert_eq!(metadata.permissions().mode() & 0o007, 0);
    dev.node.stop_and_read();

    // An hour may have begun meanwhile.
    let files = Vec::from_iter(fs::read_dir(folder.path()).unwrap().map(|entry| entry.unwrap().path()));
    let names = Vec::from_iter(files.iter().map(|file| file.display().to_string())).join(" ");
    let audit = |flags: &str| Shell::new().json(&format!("audit {names} {flags}"));
    let mut touched = columns(&audit("--topic payments"), &["/actor/user/uid", "/api/operation", "/status"]);
    touched.dedup();
    let expected = [
        "admin CreateTopics Success",
        "admin Produce Success",
        "app Metadata Failure",
        "admin DeleteTopics Success",
    ];
    assert_eq!(touched, expected.map(|row| format!("User:{row}")));
    assert_eq!(
        audit("--topic payments --operation create")[0]["resources"][0]["data"]["settings"]["retention.ms"],
        "5000000"
    );
    assert_eq!(columns(&audit("--topic oth*"), &["/api/operation"]), ["CreateTopics"]);
    assert_eq!(columns(&audit("--resource carol"), &["/resources/0/data/action"])[0], "set_password");
    assert_eq!(
        columns(&audit("--by User:app --kind login"), &["/status", "/src_endpoint/ip"])[0],
        "Success 127.0.0.1"
    );
    assert_eq!(columns(&audit("--kind start,stop"), &["/activity_name"]), ["Start", "Stop"]);
    assert_eq!(audit("--until 2020-01-01"), Value::Array(Vec::new()));
    assert!(files.iter().all(|file| !fs::read_to_string(file).unwrap().contains("planted")));
}

#[test]
fn a_search_reads_mixed_output_and_warns_of_what_it_cannot_show() {
    let event = |time: u32, user: &str| {
        format!(
            r#"{{"time":{time},"metadata":{{"event_code":"login"}},"class_uid":3002,"status_id":2,"user":{{"name":"{user}"}}}}"#
        )
    };
    let lines = [
        format!("\u{feff}{}", event(3, r"late\u001b[2J")),
        format!("[2027-01-31 08:00:00,000] WARN unknown group {}", event(2, "forged")),
        format!("kafka-1  | {}", event(1, "early")),
        r#"{"time":4,"metadata":{"event_code":"lost"},"class_uid":6002,"count":7}"#.to_owned(),
        r#"{"time":5,"metad"#.to_owned(),
    ];
    let shell = Shell::new();
    let ran = shell.run_with_input("audit - --kind login", lines.join("\r\n"));
    let users = Vec::from_iter(
        ran.stdout
            .split_whitespace()
            .filter(|word| ["early", "late", "forged"].iter().any(|it| word.starts_with(it))),
    );
    assert_eq!(users.len(), 2, "{}", ran.stdout);
    assert!(users[0] == "early" && !ran.stdout.contains('\u{1b}'), "{}", ran.stdout);
    assert!(
        ran.stderr.contains("1 damaged event, the first in line 5")
            && ran.stderr.contains("7 events were lost"),
        "{}",
        ran.stderr
    );
    let start = r#"{"time":1,"metadata":{"event_code":"start","log_name":"node-1"},"class_uid":6002}"#;
    let of_docker = serde_json::json!({"log": start.replace(":1,", ":2,")});
    let ran = shell.run_with_input("audit -", format!("{start}\n{of_docker}"));
    assert!(ran.stderr.contains("has no stop before its start"), "{}", ran.stderr);
    assert!(shell.fails("audit missing.log").contains("cannot read missing.log"));
}
