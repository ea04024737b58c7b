//! When failures are shown, logged and ended.

use std::sync::atomic::AtomicI64;

use super::*;

#[derive(Default)]
struct Clock(AtomicI64);

impl WallClock for Clock {
    fn wall_ms(&self) -> i64 {
        self.0.load(Ordering::Relaxed)
    }

    fn mono(&self) -> Mono {
        Mono::ZERO.plus_ms(self.wall_ms())
    }
}

/// A register, and a function that lets milliseconds pass.
fn health() -> (Arc<Health>, impl Fn(i64)) {
    let clock = Arc::new(Clock::default());
    (Health::new(clock.clone(), Arc::default()), move |ms| _ = clock.0.fetch_add(ms, Ordering::Relaxed))
}

fn failure(subject: &str) -> Failure {
    Failure::new(subject, format!("{subject} is refused"), "Allow it.")
}

fn count(health: &Health) -> i32 {
    health.functions().iter().map(|function| function.failure_count).sum()
}

fn lines(health: &Health) -> Vec<String> {
    health.events.take().iter().map(ToString::to_string).collect()
}

#[test]
fn a_usual_failure_is_shown_only_if_it_is_repeated_after_its_grace_time() {
    let (health, pass) = health();
    let mut reporter = health.reporter(Function::Uploads);
    let usual = || failure("t-0").after_ms(GRACE_MS);
    reporter.failed(usual());
    pass(GRACE_MS);
    assert_eq!(count(&health), 0);
    reporter.succeeded();
    reporter.failed(usual());
    assert_eq!((count(&health), lines(&health)), (0, vec![]));

    pass(GRACE_MS);
    reporter.failed(usual());
    assert_eq!((count(&health), health.functions()[0].success_age_ms), (1, GRACE_MS));
    reporter.succeeded();
    assert_eq!(count(&health), 0);
    assert_eq!(
        lines(&health),
        ["uploads: t-0 is refused. Allow it.", "uploads: the problem with t-0 has ended"]
    );
}

#[test]
fn a_failure_ends_with_its_task_and_not_with_the_success_of_another() {
    let (health, _) = health();
    let mut failing = health.reporter(Function::Uploads);
    failing.failed(failure("t-0"));
    health.reporter(Function::Uploads).succeeded();
    assert_eq!(count(&health), 1);
    drop(failing);
    assert_eq!((count(&health), lines(&health).len()), (0, 1));
}

#[test]
fn an_observed_failure_ends_some_time_after_the_last_observation() {
    let (health, pass) = health();
    for _ in 0..2 {
        health.observe(Function::Disks, failure("/data"), 1_000);
        pass(999);
        health.expire();
        assert_eq!(count(&health), 1);
    }
    pass(1);
    health.expire();
    assert_eq!(health.functions(), []);
}

#[test]
fn a_failure_that_is_observed_once_is_logged_again_while_it_lasts() {
    let (health, pass) = health();
    health.observe(Function::Disks, failure("/data").already_logged(), i64::MAX);
    for expected in [0, 1, 0, 1] {
        pass(150_000);
        health.expire();
        assert_eq!(lines(&health).len(), expected);
    }
}

#[test]
fn a_lasting_failure_is_logged_every_five_minutes_and_a_notice_once() {
    for (level, failures, logged) in [(Level::Warning, 1, 12), (Level::Notice, 0, 1)] {
        let (health, pass) = health();
        let mut reporter = health.reporter(Function::Settings);
        for _ in 0..3_600 {
            reporter.failed(failure("a").at_level(level));
            pass(1_000);
        }
        assert_eq!((count(&health), lines(&health).len()), (failures, logged));
    }
}

#[test]
fn many_failures_are_counted_but_neither_flood_the_log_nor_hide_a_worse_one() {
    let (health, pass) = health();
    let mut reporter = health.reporter(Function::Uploads);
    let mut failures: Vec<_> = (0..1_000).map(|index| failure(&format!("t-{index}"))).collect();
    failures.push(failure("z").at_level(Level::Critical));
    for _ in 0..120 {
        reporter.report(failures.clone());
        pass(1_000);
    }
    let report = &health.functions()[0];
    assert_eq!((report.failure_count, report.failures.len(), report.success_age_ms), (1_001, 50, -1));
    assert_eq!(report.failures[0].cause, "z is refused");
    let lines = lines(&health);
    assert_eq!((lines.len(), &*lines[0]), (20, "uploads: z is refused. Allow it."));
}
