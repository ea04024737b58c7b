//! Foreign-key joins.

use std::borrow::Cow;
use std::sync::{Arc, Mutex};

use klamm_client::Serializer;
use klamm_streams::{BoxError, Builder, Json, Standard, TestDriver, Topic};

use super::{A, B, OUT, driver, pair, reference, results, send, unstable_builder};

const CHANGES: &str = "a:k=x a:l=x b:x=1@4 a:k=y b:y=2 a:l=- b:y a:k";

fn inner() -> TestDriver {
    driver(|a, b| a.join_foreign("f", b, |_, value| reference(value)).map(pair).to(&OUT))
}

#[test]
fn the_result_follows_both_tables() {
    assert_eq!(results(&mut inner(), CHANGES), "k=x1@4 l=x1@4 k k=y2 l@4 k k");
    let mut left = driver(|a, b| a.left_join_foreign("f", b, |_, value| reference(value)).map(pair).to(&OUT));
    assert_eq!(results(&mut left, CHANGES), "k=x_ l=x_ k=x1@4 l=x1@4 k=y_ k=y2 l=-_ k=y_ k");
}

#[test]
fn a_row_is_deleted_even_if_the_response_that_says_so_is_outdated() {
    for changes in ["a:k=y@5 a:k=yy", "a:k@5 a:k=y", "a:k=-@5 a:k", "b:x@1 a:k=xx@1"] {
        let mut driver = inner();
        assert_eq!(results(&mut driver, "b:x=1@9 a:k=x"), "k=x1@9");
        driver.hold();
        // With these times, the left task has all changes before it reads a response.
        let results = results(&mut driver, changes);
        assert_eq!(results.split('@').next(), Some("k"), "{changes}");
    }
}

#[test]
fn a_right_row_that_never_leaves_the_cache_is_not_joined() {
    let mut driver = inner().commit_every(3);
    // The first commit sends the subscription, which arrives between the two changes of the right row.
    send(&mut driver, "a:l=- a:l=-");
    driver.hold();
    send(&mut driver, "a:k=x@2 b:x=1@2 b:x@3");
    assert_eq!(results(&mut driver, ""), "");
}

#[test]
fn a_foreign_key_has_the_format_of_the_right_topic() {
    let right = Topic::<String, String>::new("b").keys(Json, Json);
    let app = Builder::new();
    app.table("a", &A).join_foreign("f", app.table("b", &right), |_, value| value.clone()).map(pair).to(&OUT);
    let mut driver = TestDriver::new(app.build().unwrap()).partitions(16);
    for key in ["x", "y", "z"] {
        driver.send(&right, key, "1").unwrap();
    }
    assert_eq!(results(&mut driver, "a:k=x a:k=y a:k=z"), "k=x1 k=y1 k=z1");
}

#[test]
fn serializers_are_told_the_pseudo_topics_of_java() {
    struct Noting(Arc<Mutex<Vec<String>>>);
    impl Serializer<String> for Noting {
        fn serialize<'a>(&self, topic: &str, text: &'a String) -> Result<Cow<'a, [u8]>, BoxError> {
            self.0.lock().unwrap().extend(topic.strip_prefix("test-f-subscription-").map(str::to_owned));
            Ok(text.as_bytes().into())
        }
    }
    let topics = Arc::new(Mutex::new(Vec::new()));
    let app = Builder::new().format::<String>(Noting(topics.clone()), Standard);
    app.table("a", &A).join_foreign("f", app.table("b", &B), |_, value| value.clone()).map(pair).to(&OUT);
    assert_eq!(results(&mut TestDriver::new(app.build().unwrap()), "b:x=1 a:k=x"), "k=x1");
    let mut topics = topics.lock().unwrap().clone();
    topics.sort();
    topics.dedup();
    let expected =
        "registration-topic registration-topic-fk registration-topic-pk registration-topic-vh response-topic";
    assert_eq!(topics.join(" "), expected);
}

/// After the crash, the subscriptions are like those of Java or an earlier version, which has written the values differently.
#[test]
fn a_row_whose_bytes_change_still_follows_the_other_table() {
    for (is_left, expected) in
        [(false, ["k=x1", "k=x2 k=x3", "k"]), (true, ["k=x_ k=x1", "k=x2 k=x3", "k=x_"])]
    {
        let app = unstable_builder();
        let (a, b) = (app.table("a", &A), app.table("b", &B));
        match is_left {
            true => a.left_join_foreign("f", b, |_, value| reference(value)).map(pair).to(&OUT),
            false => a.join_foreign("f", b, |_, value| reference(value)).map(pair).to(&OUT),
        }
        let mut driver = TestDriver::new(app.build().unwrap()).partitions(2);
        for (changes, expected) in ["a:k=x b:x=1", "b:x=2 b:x=3", "b:x"].into_iter().zip(expected) {
            assert_eq!(results(&mut driver, changes), expected);
            driver.crash_and_restore().unwrap();
        }
    }
}

#[test]
fn an_empty_value_counts_as_missing() {
    assert_eq!(results(&mut inner(), "a:k=x b:x=1 b:x="), "k=x1 k");
}
