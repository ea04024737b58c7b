//! The examples that judge themselves.

use std::path::Path;
use std::process::{Command, Stdio};

/// Runs an example, which must succeed, and returns its output.
fn output_of(name: &str) -> String {
    let directory = Path::new(env!("CARGO_BIN_EXE_klamm")).parent().expect("a folder").join("examples");
    // Without `CARGO` the example does not build the broker, which is there.
    let mut example = Command::new(directory.join(name));
    let done = example.env_remove("CARGO").stdin(Stdio::null()).output().expect("the example runs");
    let text = String::from_utf8_lossy(&done.stdout).into_owned();
    assert!(done.status.success(), "{text}{}", String::from_utf8_lossy(&done.stderr));
    text
}

#[test]
fn what_is_lost_and_repeated_follows_from_the_semantics() {
    let table = output_of("delivery_semantics");
    assert!(table.lines().any(|line| line.split_whitespace().eq(["exactly", "once", "0", "0"])), "{table}");
}

#[test]
fn both_services_read_all_typed_positions_of_the_trucks() {
    let text = output_of("truck_gps");
    assert!(text.contains("Avro, with the subject truck_gps-value") && !text.contains('\x1b'), "{text}");
}

#[test]
fn failing_jobs_are_repeated_after_pauses_and_end_as_dead_letters() {
    let text = output_of("job_queue");
    assert!(text.contains("dan@down.example    offset 3, deliveries 4"), "{text}");
}

#[test]
fn words_are_counted_across_lines() {
    let text = output_of("word_count");
    assert!(["2 kafka\n", "2 hello\n", "1 klamm\n"].iter().all(|count| text.contains(count)), "{text}");
}

#[test]
fn all_windows_of_the_trucks_are_closed() {
    let text = output_of("truck_speeds");
    assert!(text.contains("lorry-6  average") && text.contains("are in windows"), "{text}");
}

#[test]
fn both_instances_answer_for_all_keys() {
    let text = output_of("query_forwarding");
    assert!(text.matches("/home  9").count() == 2 && text.contains("9 from 127.0.0.1:"), "{text}");
}
