//! The rules of sessions.

use std::time::Duration;

use klamm_streams::{Builder, Sessions, Store, TestDriver, Topic};

use super::{IN, LATE, SESSIONS, concat, late, ms, send, sessions, topology};

const FIVE: Sessions = Sessions::gap(ms(5));

fn driver(shape: Sessions, is_final: bool) -> TestDriver {
    TestDriver::new(topology(|input| {
        let sessions = input.sessions(shape).late_records(|late| late.to(&LATE));
        let sessions = if is_final { sessions.final_results() } else { sessions };
        sessions.reduce("s", concat).to(&SESSIONS);
    }))
}

#[test]
fn a_record_connects_sessions_and_deletes_them() {
    let mut driver = driver(FIVE.grace(ms(20)), false);
    send(&mut driver, "a=p@0 a=q@10 a=r@16 a=s@5");
    assert_eq!(
        sessions(&mut driver),
        "a0..0=p@0 a10..10=q@10 a16..16=r@16 a0..0=-@0 a10..10=-@10 a0..10=pqs@10"
    );
}

#[test]
fn a_cache_hides_sessions_that_were_never_committed() {
    let mut driver = driver(FIVE, false).commit_every(3);
    send(&mut driver, "a=p@0 a=q@1 a=r@2 a=s@3 a=t@4 a=u@5");
    assert_eq!(sessions(&mut driver), "a0..2=pqr@2 a0..2=-@2 a0..5=pqrstu@5");
}

#[test]
fn an_old_record_is_late_unless_it_joins_an_open_session() {
    let mut driver = driver(FIVE, false);
    send(&mut driver, "a=p@10 a=q@15 a=r@20");
    driver.crash_and_restore().unwrap();
    sessions(&mut driver);
    send(&mut driver, "a=s@4 b=t@14 b=u@15 a=v@5");
    assert_eq!(sessions(&mut driver), "b15..15=u@15 a10..20=-@20 a5..20=pqrv@20");
    assert_eq!(late(&mut driver), "a=s@4 b=t@14");
}

#[test]
fn a_final_result_comes_after_gap_and_grace_in_the_order_of_the_ends() {
    let mut driver = driver(FIVE.grace(ms(2)), true);
    send(&mut driver, "a=p@0 b=q@1 a=r@3 c=s@8");
    assert_eq!(sessions(&mut driver), "");
    driver.crash_and_restore().unwrap();
    send(&mut driver, "d=t@9");
    assert_eq!(sessions(&mut driver), "b1..1=q@1");
    send(&mut driver, "e=u@2 d=v@1000000");
    assert_eq!(sessions(&mut driver), "e2..2=u@2 a0..3=pr@3 c8..8=s@8 d9..9=t@9");
    driver.advance_stream_time(ms(7)).unwrap();
    assert_eq!(sessions(&mut driver), "");
    driver.advance_stream_time(ms(1)).unwrap();
    assert_eq!(sessions(&mut driver), "d1000000..1000000=v@1000000");
}

/// Java gives `r` and `t`.
#[test]
fn a_session_in_its_last_millisecond_keeps_its_records() {
    let mut gap = driver(FIVE, true);
    send(&mut gap, "a=p@0 b=q@5 a=r@0 b=s@6");
    assert_eq!(sessions(&mut gap), "a0..0=pr@0");

    let mut no_gap = driver(Sessions::gap(ms(0)), true);
    send(&mut no_gap, "a=s@7 a=t@7 a=u@8");
    assert_eq!(sessions(&mut no_gap), "a7..7=st@7");
}

/// Without a cache, Java forwards no old value for a session of a single point, and counts it twice.
#[test]
fn a_regrouped_table_counts_a_repeated_session_once() {
    const COUNTS: Topic<String, i64> = Topic::new("counts");
    let mut driver = TestDriver::new(topology(|input| {
        let sessions = input.sessions(FIVE).count("s");
        sessions.group_by(|session, count| (session.key.clone(), count)).count("t").to(&COUNTS);
    }))
    .without_cache();
    send(&mut driver, "a=p@3 a=q@3");
    assert_eq!(driver.take(&COUNTS).unwrap().pop(), Some(("a".to_owned(), 1)));
}

#[test]
fn sessions_continue_when_a_task_has_more_keys_than_it_remembers() {
    let mut driver = driver(FIVE, true).commit_every(700);
    let keys: Vec<String> = (0..600).map(|number| format!("{number:01000}")).collect();
    for (value, time) in [("p", 1), ("q", 2), ("r", 3)] {
        keys.iter().for_each(|key| driver.send_at(&IN, key, value, time).unwrap());
    }
    driver.advance_stream_time(ms(6)).unwrap();
    let results = driver.take(&SESSIONS).unwrap();
    assert!(results.iter().map(|(session, _)| &session.key).eq(&keys));
    assert!(results.iter().all(|(_, value)| value == "pqr"));
}

#[test]
fn extreme_times_and_durations_do_not_overflow() {
    let max = i64::MAX;
    let mut short = driver(FIVE, true);
    send(&mut short, &format!("a=p@0 a=q@{max} a=r@{max} a=s@1"));
    assert_eq!((sessions(&mut short), late(&mut short)), ("a0..0=p@0".to_owned(), "a=s@1".to_owned()));

    let mut endless = driver(Sessions::gap(Duration::MAX).grace(Duration::MAX), false);
    send(&mut endless, &format!("a=p@1 a=q@{max}"));
    assert_eq!(sessions(&mut endless), format!("a1..1=p@1 a1..1=-@1 a1..{max}=pq@{max}"));
}

#[test]
fn a_short_retention_is_named() {
    let app = Builder::new();
    app.stream(&IN).sessions(FIVE.grace(ms(1))).count(Store::new("s").retention(ms(5)));
    let error = app.build().unwrap_err().to_string();
    assert!(
        error.contains("store s: its retention is 5 ms, and must be at least gap plus grace, 6 ms"),
        "{error}"
    );
}
