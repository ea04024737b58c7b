//! Damaged event streams, also with bytes that are not UTF-8.

use std::collections::VecDeque;

use klamm_testing::mutation::Mutator;
use klamm_testing::random::seeds;

use super::parser::{Item, Parser};

const STREAM: &[u8] =
    b"\xef\xbb\xbfretry: 50\n: comment\r\nevent: edit\rid: 1\ndata: {\"a\":\"\xc3\xa4\"}\r\n\r\n\
    data:one\ndata\ndata:  two\nid\n\nid: 2\n\nevent: message\ndata: 0123456789012345678901234567\n\n";
const LIMIT: usize = 32;

fn parse(bytes: &[u8], chunk_bytes: usize, limit: usize) -> VecDeque<Item> {
    let mut parser = Parser::new("".into(), limit);
    let mut items = VecDeque::new();
    bytes.chunks(chunk_bytes).for_each(|chunk| parser.push(chunk, &mut items));
    items
}

#[test]
fn the_events_of_a_damaged_stream_are_within_the_limit_and_can_be_sent_again_randomized() {
    let mut events = 0;
    for seed in seeds(0..3000) {
        let mut mutator = Mutator::new(seed);
        let bytes = mutator.mutated(STREAM, STREAM);
        let items = parse(&bytes, usize::MAX, LIMIT);
        assert_eq!(parse(&bytes, *mutator.pick(&[1, 2, 7]), LIMIT), items, "{}", bytes.escape_ascii());
        for item in &items {
            let Item::Event { kind, data, id } = item else { continue };
            assert!(data.chars().count() <= LIMIT, "{data:?}");
            let kind = kind.as_deref().unwrap_or_default();
            let data = data.replace('\n', "\ndata: ");
            let sent = format!("event: {kind}\nid: {id}\ndata: {data}\n\n");
            assert_eq!(parse(sent.as_bytes(), usize::MAX, sent.len()).front(), Some(item));
            events += 1;
        }
    }
    assert!(events > 3000, "{events}");
}
