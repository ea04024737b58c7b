//! The examples that judge themselves.

use std::path::Path;
use std::process::{Command, Stdio};

#[test]
fn what_is_lost_and_repeated_follows_from_the_semantics() {
    let directory = Path::new(env!("CARGO_BIN_EXE_klamm")).parent().expect("a folder").join("examples");
    // Without `CARGO` the example does not build the broker, which is there.
    let mut example = Command::new(directory.join("delivery_semantics"));
    let done = example.env_remove("CARGO").stdin(Stdio::null()).output().expect("the example runs");
    let table = String::from_utf8_lossy(&done.stdout);
    assert!(done.status.success(), "{table}{}", String::from_utf8_lossy(&done.stderr));
    assert!(table.lines().any(|line| line.split_whitespace().eq(["exactly", "once", "0", "0"])), "{table}");
}

#[test]
fn both_services_read_all_typed_positions_of_the_trucks() {
    let directory = Path::new(env!("CARGO_BIN_EXE_klamm")).parent().expect("a folder").join("examples");
    let mut example = Command::new(directory.join("truck_gps"));
    let done = example.env_remove("CARGO").stdin(Stdio::null()).output().expect("the example runs");
    let text = String::from_utf8_lossy(&done.stdout);
    assert!(done.status.success(), "{text}{}", String::from_utf8_lossy(&done.stderr));
    assert!(text.contains("Avro, with the subject truck_gps-value") && !text.contains('\x1b'), "{text}");
}

#[test]
fn failing_jobs_are_repeated_after_pauses_and_end_as_dead_letters() {
    let directory = Path::new(env!("CARGO_BIN_EXE_klamm")).parent().expect("a folder").join("examples");
    let mut example = Command::new(directory.join("job_queue"));
    let done = example.env_remove("CARGO").stdin(Stdio::null()).output().expect("the example runs");
    let text = String::from_utf8_lossy(&done.stdout);
    assert!(done.status.success(), "{text}{}", String::from_utf8_lossy(&done.stderr));
    assert!(text.contains("dan@down.example    offset 3, deliveries 4"), "{text}");
}
