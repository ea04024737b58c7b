//! The rules of tumbling and hopping windows.

use std::time::Duration;

use klamm_streams::{Builder, JoinWindow, Record, Sessions, Store, TestDriver, Topic, Windowed, Windows};

use super::{IN, LATE, WINDOWS, concat, late, ms, send, topology, windows};

const TENS: Windows = Windows::tumbling(ms(10));

fn driver(shape: Windows, is_final: bool) -> TestDriver {
    TestDriver::new(topology(|input| {
        let windows = input.window(shape).late_records(|late| late.to(&LATE));
        let windows = if is_final { windows.final_results() } else { windows };
        windows.reduce("s", concat).to(&WINDOWS);
    }))
}

#[test]
fn a_window_closes_at_its_end_plus_the_grace_and_stays_closed_after_a_crash() {
    let mut driver = driver(TENS.grace(ms(3)), false);
    send(&mut driver, "a=p@9 a=q@10 b=r@12 a=s@0 b=t@13");
    assert_eq!(windows(&mut driver), "a0=p@9 a10=q@10 b10=r@12 a0=ps@9 b10=rt@13");
    driver.crash_and_restore().unwrap();
    send(&mut driver, "a=u@9");
    assert_eq!((windows(&mut driver), late(&mut driver)), (String::new(), "a=u@9".to_owned()));
    assert_eq!(driver.counts().late, 1);
}

#[test]
fn a_late_record_is_added_to_those_hopping_windows_that_are_open() {
    let mut driver = driver(Windows::hopping(ms(10), ms(4)), false);
    send(&mut driver, "a=p@3 a=q@10 a=r@9");
    assert_eq!(windows(&mut driver), "a0=p@3 a4=q@10 a8=q@10 a4=qr@10 a8=qr@10");
    assert_eq!(late(&mut driver), "a=r@9");
}

#[test]
fn a_null_key_does_not_move_the_time() {
    let mut driver = TestDriver::new(topology(|input| {
        let input = input.map_entry(|key, value| (Some(key).filter(|key| key != "null"), value));
        input.assume_partitioned().window(TENS).reduce("s", concat).to(&Topic::new("out"));
    }));
    send(&mut driver, "null=p@50 a=q@1");
    assert_eq!((windows(&mut driver), driver.counts().null), ("a0=q@1".to_owned(), 1));
}

#[test]
fn final_results_survive_a_jump_of_the_time_and_have_the_headers_of_its_record() {
    let mut driver = driver(TENS.grace(ms(10)), true);
    send(&mut driver, "b=p@1 a=q@15 a=r@2 b=s@0");
    let mut jump = Record::new("c".to_owned(), Some("t".to_owned()), 1_000_000);
    jump.headers.push("cause", b"jump");
    driver.send_record(&IN, jump.clone()).unwrap();
    let results = driver.take_records(&WINDOWS).unwrap();
    let values: Vec<_> = results.iter().map(|it| (it.value.as_deref().unwrap(), it.timestamp_ms)).collect();
    assert_eq!(values, [("r", 2), ("ps", 1), ("q", 15)]);
    assert!(results.iter().all(|result| result.headers == jump.headers));
}

#[test]
fn thousands_of_keys_have_one_final_result_each() {
    let mut driver = driver(TENS, true).commit_every(1500);
    let keys: Vec<String> = (0..2048).map(|number| format!("{number:04}")).collect();
    keys.iter().rev().for_each(|key| driver.send_at(&IN, key, "p", 1).unwrap());
    send(&mut driver, "a=q@10");
    driver.commit().unwrap();
    let found: Vec<String> =
        driver.take(&WINDOWS).unwrap().into_iter().map(|(window, _)| window.key).collect();
    assert_eq!(found, keys);
}

#[test]
fn idle_time_closes_chained_windows_without_late_records() {
    let mut driver = TestDriver::new(topology(|input| {
        let first = input.window(TENS.grace(ms(20))).final_results().reduce("first", concat);
        let results = first.updates().map_entry(|_, value| ("all".to_owned(), value));
        results.window(Windows::tumbling(ms(20))).final_results().reduce("second", concat).to(&WINDOWS);
    }))
    .partitions(3);
    send(&mut driver, "a=p@1 b=q@19");
    // The first window closes at 30, the second at 40; the later aggregation stays 30 ms behind.
    for (by, expected) in [(11, ""), (10, ""), (9, ""), (1, "all0=pq@19")] {
        driver.advance_stream_time(ms(by)).unwrap();
        assert_eq!(windows(&mut driver), expected);
    }
    assert_eq!(driver.counts().late, 0);
}

#[test]
fn extreme_times_and_durations_do_not_overflow() {
    let max = i64::MAX;
    let mut hopping = driver(Windows::hopping(ms(10), ms(5)), true);
    send(&mut hopping, &format!("a=p@{} a=q@{max} a=r@{max} a=s@0", max - 10));
    hopping.advance_stream_time(Duration::MAX).unwrap();
    assert_eq!(windows(&mut hopping), format!("a{}=p@{2} a{}=p@{2}", max - 17, max - 12, max - 10));
    assert_eq!(late(&mut hopping), "a=s@0");

    let mut endless = driver(Windows::tumbling(Duration::MAX).grace(Duration::MAX), false);
    send(&mut endless, &format!("a=p@0 a=q@{}", max - 1));
    assert_eq!(windows(&mut endless), format!("a0=p@0 a0=pq@{}", max - 1));
}

#[test]
fn invalid_windows_and_stores_are_named() {
    let store = || Store::<Windowed<String>, i64>::new("s");
    for (shape, store, expected) in [
        (
            Windows::tumbling(Duration::from_micros(999)),
            store(),
            "store s: the size of its windows must be at least 1 ms",
        ),
        (Windows::hopping(ms(10), ms(0)), store(), "store s: the advance of its windows is 0 ms"),
        (Windows::hopping(ms(10), ms(11)), store(), "store s: the advance of its windows is 11 ms"),
        (Windows::hopping(ms(20_001), ms(2)), store(), "a record is in 10001 windows"),
        (TENS.grace(ms(1)), store().retention(ms(10)), "must be at least size plus grace, 11 ms"),
        (TENS, store().restored_from_source(), "store s is not of Builder::table"),
    ] {
        let app = Builder::new();
        app.stream(&IN).window(shape).count(store);
        let error = app.build().unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn windows_and_joins_without_keys_are_refused() {
    let app = Builder::new();
    let input = app.stream(&Topic::<(), String>::new("in"));
    input.clone().window(TENS).count("w");
    input.clone().sessions(Sessions::gap(ms(5))).count("s");
    drop(input.clone().left_join("j", input, JoinWindow::within(ms(5))));
    let error = app.build().unwrap_err().to_string();
    for name in ["store w", "store s", "the join j"] {
        assert!(error.contains(&format!("{name} would stay empty, because the key () is null")), "{error}");
    }
}

#[test]
fn windows_with_the_name_of_an_earlier_join_keep_their_own_time_in_a_crash() {
    let mut driver = TestDriver::new(topology(|input| {
        let pairs = input.clone().left_join("s", input.filter(|_| false), JoinWindow::after(ms(100)));
        pairs.map(|(left, _)| left).window(TENS).reduce("s", concat).to(&WINDOWS);
    }));
    send(&mut driver, "a=p@0 a=q@50");
    driver.crash_and_restore().unwrap();
    send(&mut driver, "a=r@200");
    assert_eq!(windows(&mut driver), "a0=p@0 a50=q@50");
}

#[test]
fn a_store_keeps_its_options() {
    let driver = TestDriver::new(topology(|input| {
        input.clone().window(TENS).count("on-disk");
        input.window(TENS).count(Store::new("in-memory").in_memory());
    }));
    assert_eq!(driver.plan().stores.iter().map(|store| store.in_memory).collect::<Vec<_>>(), [false, true]);
}
