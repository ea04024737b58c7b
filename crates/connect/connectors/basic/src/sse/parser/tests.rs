//! The rules of the standard, with the input divided at all places.

use klamm_base::rng::{Rng, SeededRng};

use super::*;

const LIMIT: usize = 12;

fn parse(parts: &[&[u8]]) -> Vec<Item> {
    let (mut parser, mut items) = (Parser::new("0".into(), LIMIT), VecDeque::new());
    for part in parts {
        parser.push(part, &mut items);
        assert!(parser.line.len() <= LIMIT + NAME_BYTES && parser.data.len() <= LIMIT + 1);
    }
    items.into()
}

/// Divides the input into three parts in every way, and into single bytes.
fn check(input: impl AsRef<[u8]>, expected: &[Item]) {
    let input = input.as_ref();
    for first in 0..=input.len() {
        for second in first..=input.len() {
            let parts = [&input[..first], &input[first..second], &input[second..]];
            assert_eq!(parse(&parts), expected, "divided at {first} and {second}");
        }
    }
    assert_eq!(parse(&input.chunks(1).collect::<Vec<_>>()), expected);
}

fn message(data: &str, id: &str) -> Item {
    Item::Event { kind: None, data: data.into(), id: id.into() }
}

#[test]
fn lines_end_in_three_ways() {
    check("data: a\r\ndata:b\rdata:  é\n\r\ndata: c\r\r", &[message("a\nb\n é", "0"), message("c", "0")]);
}

#[test]
fn only_the_first_byte_order_mark_is_skipped() {
    check("\u{feff}data:a\n\u{feff}data:b\n\n", &[message("a", "0")]);
    check("\u{feff}\u{feff}data:a\n\n", &[Item::Position("0".into())]);
}

#[test]
fn data_may_be_empty_and_an_unfinished_event_is_dropped() {
    check("data\n\ndata\ndata:\n\nid: 1\ndata: cut\n", &[message("", "0"), message("\n", "0")]);
}

#[test]
fn the_id_stays_and_the_type_does_not() {
    let edit = Item::Event { kind: Some("edit".into()), data: "a".into(), id: "1".into() };
    check("event: edit\nid: 1\ndata: a\n\ndata: b\n\n", &[edit, message("b", "1")]);
    check(
        "event:x\nid:2\n\nid:\0\ndata:a\n\nid\ndata:b\n\n",
        &[Item::Position("2".into()), message("a", "2"), message("b", "")],
    );
}

#[test]
fn comments_and_unknown_fields_are_ignored_at_any_length() {
    let long = "x".repeat(30);
    check(
        format!(":{long}\nData: a\ndata : b\n{long}\nevent: message\ndata: c:d\n\n"),
        &[message("c:d", "0")],
    );
}

#[test]
fn retry_has_only_digits() {
    let expected = [50, u64::MAX].map(|millis| Item::Retry(Duration::from_millis(millis)));
    check("retry: 050\nretry: +1\nretry:\nretry: 1 \nretry:99999999999999999999\n", &expected);
}

#[test]
fn invalid_bytes_are_replaced() {
    check(b"data: \xff\xc3\n\n", &[message("\u{fffd}\u{fffd}", "0")]);
}

#[test]
fn a_large_event_is_reported_once_and_before_its_end() {
    let after = [Item::TooLarge, Item::Position("1".into()), message("123456789012", "1")];
    check("data: 123456\ndata: 123456\ndata: 1\nid: 1\n\ndata: 123456789012\n\n", &after);
    check(format!("data: {}", "x".repeat(40)), &[Item::TooLarge]);
    check(format!("id: {}\ndata: a\n\n", "x".repeat(40)), &[Item::TooLarge, Item::Position("0".into())]);
}

#[test]
fn the_division_never_matters_randomized() {
    let words = [
        "data", "id", "event", "retry", ":", " ", "\n", "\n", "\r", "\r\n", "7", "é", "\u{feff}", "\0",
        "data: ",
    ];
    for seed in klamm_testing::random::seeds(0..300) {
        let mut random = SeededRng::new(seed);
        let input: String = (0..60).map(|_| words[random.below(words.len() as u64) as usize]).collect();
        let parts: Vec<_> = input.as_bytes().chunks(1 + random.below(9) as usize).collect();
        assert_eq!(parse(&parts), parse(&[input.as_bytes()]), "{input:?}");
    }
}
