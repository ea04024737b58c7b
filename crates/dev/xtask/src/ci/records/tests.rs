//! Tests of the format of the records, and of when a run may write them.

use super::*;
use crate::ci::table;
use crate::repo::Repo;
use std::fs;

pub fn pass_at(date: &str) -> Pass {
    Pass { commit: "0123456789ab".into(), date: date.into(), wall_seconds: 75, processor_seconds: 40 }
}

#[test]
fn what_is_written_is_read_again() {
    let mut records = Records::default();
    assert_eq!(records.text(), HEADER);
    records.add_pass("kill9", pass_at("2027-01-04T05:38:14Z"));
    let lines = "kill9                    0123456789ab 2027-01-04T05:38:14Z    75    40\n";
    assert_eq!(records.text(), format!("{HEADER}{lines}"));
    assert_eq!(Records::parse(&records.text()), Ok(records));
}

#[test]
fn a_pass_replaces_the_estimate() {
    let step = table::step("kill9");
    let mut records = Records::default();
    assert_eq!(records.date_of_pass(&step), None);
    assert_eq!(records.usual_seconds(&step), step.seconds);
    records.add_pass("kill9", pass_at("2"));
    assert_eq!(records.usual_seconds(&step), 75);
}

#[test]
fn the_newest_line_of_a_step_counts_after_a_merge() {
    let records =
        Records::parse("kill9 a 2027-01-02 1 1\nkill9 b 2027-01-03 1 1\nkill9 c 2027-01-01 1 1\n").unwrap();
    assert_eq!(records.date_of_pass(&table::step("kill9")), Some("2027-01-03"));
}

#[test]
fn a_malformed_line_is_refused_with_its_number() {
    for line in ["<<<<<<< HEAD", "kill9 0123456789ab 2027-01-04T05:38:14Z long 40", "kill9 0123456789ab"] {
        let fault = Records::parse(&format!("# header\n\n{line}\n")).unwrap_err();
        assert!(fault.starts_with(".ci/passed.txt:3: "), "{fault}");
    }
}

#[test]
fn the_file_of_this_repository_names_only_steps_that_exist() {
    let records = Records::read(&Repo::open().root).unwrap();
    for name in records.passes.keys() {
        assert!(table::all().iter().any(|step| step.name == name), "delete the step {name} from {FILE}");
    }
}

#[test]
fn a_run_is_recorded_only_while_the_other_tracked_files_are_those_of_its_commit() {
    let folder = tempfile::tempdir().unwrap();
    let root = folder.path();
    let record = |recorder: &Recorder<'_>, step| recorder.update(|all| all.add_pass(step, pass_at("1")));
    fs::create_dir(root.join(".ci")).unwrap();
    fs::write(root.join(FILE), HEADER).unwrap();
    fs::write(root.join("code.rs"), "first").unwrap();
    git::output(root, &["init"]).unwrap();
    git::output(root, &["add", "."]).unwrap();
    let commit =
        ["-c", "user.name=a", "-c", "user.email=a@example.com", "commit", "--no-gpg-sign", "-am", "a"];
    git::output(root, &commit).unwrap();

    // Neither an untracked file nor the records themselves count as a change.
    fs::write(root.join("notes.txt"), "").unwrap();
    record(&Recorder::new(root).unwrap(), "fmt").unwrap();
    let recorder = Recorder::new(root).unwrap();
    record(&recorder, "tidy").unwrap();

    fs::write(root.join("code.rs"), "second").unwrap();
    assert!(Recorder::new(root).is_err());
    assert!(record(&recorder, "shape").is_err());
    git::output(root, &commit).unwrap();
    assert!(record(&recorder, "shape").is_err(), "the run began at another commit");

    assert_eq!(Vec::from_iter(Records::read(root).unwrap().passes.keys()), ["fmt", "tidy"]);
    assert_eq!(git::commits_since(root, &recorder.commit).as_deref(), Some("1"));
    assert_eq!(git::commits_since(root, "0123456789ab"), None);
}
