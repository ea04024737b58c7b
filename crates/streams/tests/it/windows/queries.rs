//! Queries of windows and sessions, in several partitions.

use std::ops::Bound;

use klamm_streams::{Answer, QueryError, Session, Sessions, Store, TestDriver, Windowed, Windows};

use super::{concat, ms, send, session_text, topology, window_text};

const TENS: Store<Windowed<String>, String> = Store::new("tens").retention(ms(40));
const VISITS: Store<Session<String>, String> = Store::new("visits").retention(ms(40));

fn text<K>(answer: Result<Answer<Vec<(K, String)>>, QueryError>, key: fn(&K) -> String) -> String {
    answer
        .unwrap()
        .value
        .iter()
        .map(|(it, value)| format!("{}={value}", key(it)))
        .collect::<Vec<_>>()
        .join(" ")
}

#[test]
fn windows_are_found_by_key_and_start_until_they_expire() {
    let mut driver = TestDriver::new(topology(|input| {
        input.window(Windows::tumbling(ms(10))).reduce(&TENS, concat);
    }))
    .partitions(3);
    send(&mut driver, "a=p@1 ab=q@2 b=r@11 a=s@20 a=t@21 c=u@30");
    let (reader, key) = (driver.read(&TENS).unwrap(), "a".to_owned());
    assert_eq!(text(reader.windows_of(&key, ..), window_text), "a0=p a20=st");
    assert_eq!(text(reader.windows_of(&key, -5..20), window_text), "a0=p");
    assert_eq!(
        text(reader.windows_of(&key, (Bound::Excluded(0), Bound::Included(20))), window_text),
        "a20=st"
    );
    assert_eq!(text(reader.windows_of(&key, ..=-1), window_text), "");
    assert_eq!(text(reader.windows_of(&"c".to_owned(), 30..=i64::MAX), window_text), "c30=u");
    assert_eq!(text(reader.windows(.., 9), window_text), "a0=p ab0=q b10=r a20=st c30=u");
    assert_eq!(text(reader.windows(1.., 2), window_text), "b10=r a20=st");
    assert_eq!(reader.get(&Windowed { key: key.clone(), start_ms: 20 }).unwrap().value.unwrap(), "st");
    send(&mut driver, "a=v@40");
    assert_eq!(text(reader.windows_of(&key, ..), window_text), "a20=st a40=v");
}

#[test]
fn sessions_are_found_by_key_until_they_expire() {
    let mut driver = TestDriver::new(topology(|input| {
        input.sessions(Sessions::gap(ms(5))).final_results().reduce(&VISITS, concat);
    }))
    .partitions(3);
    send(&mut driver, "a=p@1 ab=q@2 a=r@3 b=s@11 a=t@20");
    let (reader, key) = (driver.read(&VISITS).unwrap(), "a".to_owned());
    assert_eq!(text(reader.sessions_of(&key), session_text), "a1..3=pr a20..20=t");
    assert_eq!(text(reader.range(.., 9), session_text), "a1..3=pr a20..20=t b11..11=s ab2..2=q");
    send(&mut driver, "a=u@44");
    assert_eq!(text(reader.sessions_of(&key), session_text), "a20..20=t a44..44=u");
}

#[test]
fn a_plain_table_with_windowed_keys_is_refused() {
    const COPY: Store<Windowed<String>, String> = Store::new("copy");
    let mut driver = TestDriver::new(topology(|input| {
        input.window(Windows::tumbling(ms(10))).reduce(&TENS, concat).updates().to_table(&COPY);
    }));
    let error = driver.read(&COPY).unwrap().windows(.., 1).unwrap_err().to_string();
    assert!(error.contains("store copy is not that of an aggregation after Stream::window"), "{error}");
}
