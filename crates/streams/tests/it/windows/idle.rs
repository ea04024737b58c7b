//! Idle time that passes through several operators of one task.

use std::time::Duration;

use klamm_streams::{Builder, TestDriver, Topic, Windowed, Windows};

const CLICKS: Topic<String, ()> = Topic::new("clicks");
const BUSY_MINUTES: Topic<Windowed<String>, i64> = Topic::new("busy-minutes");

#[test]
fn a_result_that_waits_in_a_cache_is_not_late_for_the_next_window() {
    let app = Builder::new();
    app.stream(&CLICKS)
        .window(Windows::tumbling(Duration::from_mins(1)))
        .final_results()
        .count("per-minute")
        .updates()
        .map_entry(|window, count| (window.key, count))
        .assume_partitioned()
        .to_table("latest")
        .updates()
        .window(Windows::tumbling(Duration::from_mins(10)))
        .final_results()
        .count("minutes")
        .to(&BUSY_MINUTES);
    let mut driver = TestDriver::new(app.build().unwrap());
    driver.send_at(&CLICKS, "home", (), 1_000).unwrap();
    driver.advance_stream_time(Duration::from_hours(1)).unwrap();
    assert_eq!(driver.take(&BUSY_MINUTES).unwrap(), [(Windowed { key: "home".to_owned(), start_ms: 0 }, 1)]);
}
