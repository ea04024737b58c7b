//! Filters, maps, stores and groups of one table.

use klamm_streams::{Builder, Bytes, Store, Topic};

use super::{A, B, OUT, count_by_value, driver, results, send};

#[test]
fn a_filter_deletes_only_keys_that_it_had() {
    let mut driver = driver(|a, _| a.filter(|value| value != "no").to(&OUT));
    assert_eq!(results(&mut driver, "a:k=no a:k=1@3 a:k=no@2 a:k=no a:k a:k=2 a:k"), "k=1@3 k@2 k=2 k");
}

#[test]
fn a_map_to_none_always_deletes() {
    let mut driver = driver(|a, _| a.filter_map(|value| (value != "no").then(|| value + "!")).to(&OUT));
    assert_eq!(results(&mut driver, "a:k=no a:k=1 a:k=no a:k"), "k k=1! k k");
}

#[test]
fn a_stored_table_can_be_queried_after_a_crash() {
    const LENGTHS: Store<String, i32> = Store::new("lengths");
    let mut driver = driver(|a, _| {
        a.map_with_key(|key, value| (key.len() + value.len()) as i32)
            .filter(|length| *length > 2)
            .store(&LENGTHS);
    });
    send(&mut driver, "a:k=long a:l=long a:l=s");
    driver.crash_and_restore().unwrap();
    assert_eq!(driver.read(&LENGTHS).unwrap().range(.., 10).unwrap().value, [("k".to_owned(), 5)]);
}

#[test]
fn a_row_leaves_its_old_group_before_it_enters_the_new_one() {
    let mut driver = driver(|a, _| count_by_value(a));
    assert_eq!(results(&mut driver, "a:k=x@5 a:l=x@1 a:k=y@2 a:l@7"), "x=1@5 x=2@5 x=1@5 y=1@2 x=0@7");
}

#[test]
fn a_row_that_stays_in_its_group_is_one_change() {
    let with = |sign| move |total: &mut String, value| *total = format!("{total}{sign}{value}");
    let groups = |a: super::Texts| a.group_by(|_, value| ("all".to_owned(), value));
    let mut driver = driver(|a, _| groups(a).reduce("total", with('+'), with('-')).to(&OUT)).without_cache();
    assert_eq!(results(&mut driver, "a:k=1 a:k=22 a:k"), "all=1 all=1-1+22 all=1-1+22-22");
    let sent = driver.take(&Topic::<String, Bytes>::new("test-total-repartition")).unwrap();
    assert_eq!(
        sent.iter().map(|(_, bytes)| &bytes[..]).collect::<Vec<_>>(),
        [&b"1\x01"[..], b"\x04221\x02", b"22\0"]
    );
}

#[test]
fn a_null_aggregate_deletes_its_group() {
    let mut driver = driver(|a, _| {
        let add = |count: &mut Option<i32>, ()| *count = count.map(|count| count + 1);
        let subtract =
            |count: &mut Option<i32>, ()| *count = count.map(|count| count - 1).filter(|count| *count > 0);
        let counts = a.group_by(|_, value| (value, ())).aggregate("count", || Some(0), add, subtract);
        counts.map(|count| count.unwrap().to_string()).to(&OUT);
    });
    assert_eq!(results(&mut driver, "a:k=x a:k=x a:k=y"), "x=1 x=1 x y=1");
}

#[test]
fn null_keys_and_empty_names_are_refused() {
    let app = Builder::new();
    let (a, b) = (app.table("a", &A), app.table("b", &B));
    a.clone().group_by(|_, _| ((), ())).count("total");
    app.stream(&Topic::<(), String>::new("lines")).count("lines");
    a.clone().group_by(|_, value| (value, ())).repartition("").count("count");
    drop(a.join_foreign("", b, |_, value| value.clone()));
    let error = app.build().unwrap_err().to_string();
    for mistake in
        ["total would stay empty", "lines would stay empty", "topic has an empty", "join has an empty"]
    {
        assert!(error.contains(mistake), "{error}");
    }
}
