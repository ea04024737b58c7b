//! A coordinator of transactions with a log, and commands for it. The log commits what is appended at once, unless it
//! is told to wait.
//!
//! | Command | Means |
//! |---|---|
//! | `left ID STATUS topic-partition... [timeout=60] [since=0] [next=-1] [epoch=0]` | a record that Kafka has left in the log, seconds |
//! | `init ID [timeout=60] [as=PRODUCER/EPOCH]` | InitProducerId |
//! | `add ID PRODUCER/EPOCH [v1] topic-partition...` | partitions are added; `v1`: by a client whose epoch does not rise |
//! | `verify ID PRODUCER/EPOCH topic-partition...` | a partition's leader asks whether they are in the transaction |
//! | `commit ID PRODUCER/EPOCH [v1]`, `abort ...` | EndTxn |
//! | `restart` | another coordinator reads the log |
//! | `time SECONDS` | time passes, and due timers run |
//! | `version LEVEL` | the finalized feature `transaction.version` |
//! | `refuse ERROR` | the log refuses the next record |
//! | `hold`, `store`, `late` | appended records wait for their commit; they are committed; the wait has timed out |
//! | `written ID [topic-partition=ERROR...]` | the markers are committed, except in these partitions |

use std::collections::BTreeMap;

use klamm_base::{ErrorCode, Mono, Now};
use klamm_coordinator::shard::{CoordinatorShard, RequestId};
use klamm_coordinator::txn::contract::{
    AddPartitions, EndTransaction, InitProducer, Producer, RefusedMarker, TransactionAfter,
    TransactionMarkers, TransactionResponse, TransactionResult, TransactionSettings, TransactionTask,
};
use klamm_coordinator::txn::record::TransactionRecord;
use klamm_coordinator::txn::records::{PartitionsSchema, TransactionLogValue};
use klamm_coordinator::txn::shard::TransactionShard;
use klamm_coordinator::txn::transitions::status;

/// Producer ids are given from this one on.
const FIRST_ID: i64 = 100;

pub struct Transactions {
    shard: TransactionShard,
    settings: TransactionSettings,
    now_s: i64,
    log: Vec<TransactionRecord>,
    refused: Option<ErrorCode>,
    /// `None`: appended records are committed at once.
    held: Option<Vec<TransactionAfter>>,
    next_id: i64,
}

impl Default for Transactions {
    fn default() -> Transactions {
        Transactions {
            shard: TransactionShard::default(),
            settings: TransactionSettings {
                transaction_version: 2,
                id_expiration_ms: 604_800_000,
                wait_max_ms: 100,
                memory_max: usize::MAX,
            },
            now_s: 0,
            log: Vec::new(),
            refused: None,
            held: None,
            next_id: FIRST_ID,
        }
    }
}

impl Transactions {
    pub fn say(&mut self, line: &str) -> Vec<String> {
        let mut text = Vec::new();
        let words: Vec<&str> = line.split_whitespace().collect();
        match words[..] {
            ["left", id, status, ..] => self.log.push(left(id, status, &words[3..])),
            ["restart"] => self.restart(&mut text),
            ["time", seconds] => self.pass_time(seconds.parse().expect("seconds"), &mut text),
            ["version", level] => self.settings.transaction_version = level.parse().expect("a level"),
            ["refuse", error] => self.refused = Some(code(error)),
            ["hold"] => self.held = Some(Vec::new()),
            ["store"] => self.settle(Ok(()), &mut text),
            ["late"] => self.settle(Err(ErrorCode::RequestTimedOut), &mut text),
            ["written", id, ..] => {
                let refused = words[2..].iter().map(|word| refused(word)).collect();
                let producer = self.shard.get(id).expect("a known id").value.producer();
                let result = self.shard.markers_written(id, producer, refused, self.now());
                self.carry_out(result, &mut text);
            }
            _ => self.ask(&words, &mut text),
        }
        text
    }

    /// The state of each transactional id, after a check that the log gives the same state.
    pub fn states(&self) -> Vec<(String, TransactionLogValue)> {
        let states = |shard: &TransactionShard| -> Vec<_> {
            shard.iter().map(|(id, value)| (id.to_owned(), value.clone())).collect()
        };
        let known = states(&self.shard);
        assert_eq!(known, states(&self.read_log()), "what the log has");
        known
    }

    /// Sends a request, and repeats it with a new producer id if it needs one.
    fn ask(&mut self, words: &[&str], text: &mut Vec<String>) {
        let result = self.decide(words, None);
        let needs_id = TransactionAfter::Respond(RequestId(0), TransactionResponse::NeedsProducerId);
        if !result.after.contains(&needs_id) {
            return self.carry_out(result, text);
        }
        self.next_id += 1;
        let result = self.decide(words, Some(self.next_id - 1));
        self.carry_out(result, text);
    }

    fn decide(&mut self, words: &[&str], new_id: Option<i64>) -> TransactionResult {
        let (request, settings, now) = (RequestId(0), self.settings, self.now());
        let named = |name: &str| words.iter().find_map(|word| word.strip_prefix(name));
        let client_version = if words.contains(&"v1") { 0 } else { 2 };
        let transactional_id = words[1].to_owned();
        let places: Vec<&str> =
            words.iter().skip(3).copied().filter(|word| word.contains('-') && !word.contains('=')).collect();
        match words[0] {
            "init" => {
                let timeout = named("timeout=").map_or(60, |seconds| seconds.parse().expect("seconds"));
                let continues = named("as=").map(producer);
                let init = InitProducer { transactional_id, timeout_ms: timeout * 1_000, continues, new_id };
                self.shard.init_producer(request, init, &settings, now)
            }
            "add" => {
                let (producer, partitions) = (producer(words[2]), partitions(&places));
                let add = AddPartitions { transactional_id, producer, partitions, client_version };
                self.shard.add_partitions(request, add, &settings, now)
            }
            "verify" => self.shard.verify_partitions(
                request,
                &transactional_id,
                producer(words[2]),
                &partitions(&places),
            ),
            "commit" | "abort" => {
                let (producer, is_commit) = (producer(words[2]), words[0] == "commit");
                let end = EndTransaction { transactional_id, producer, is_commit, client_version, new_id };
                self.shard.end(request, &end, now)
            }
            other => panic!("{other} is no command"),
        }
    }

    fn now(&self) -> Now {
        Now { mono: Mono(1).plus_ms(self.now_s * 1_000), wall_ms: self.now_s * 1_000 }
    }

    fn restart(&mut self, text: &mut Vec<String>) {
        self.held.iter_mut().for_each(Vec::clear);
        self.shard = self.read_log();
        let result = self.shard.loaded(&self.settings, self.now());
        self.carry_out(result, text);
    }

    fn read_log(&self) -> TransactionShard {
        let mut shard = TransactionShard::default();
        for (offset, record) in (0..).zip(&self.log) {
            let (key, value) = TransactionShard::encode(record, &self.settings);
            let read = TransactionShard::decode(Some(&key), value.as_ref()).expect("a readable record");
            assert_eq!(
                TransactionShard::encoded_size(record, &self.settings),
                key.len() + value.map_or(0, |value| value.len())
            );
            shard.replay(offset, None, read, self.now().wall_ms);
        }
        shard
    }

    fn pass_time(&mut self, seconds: i64, text: &mut Vec<String>) {
        for _ in 0..seconds {
            self.now_s += 1;
            while let Some(result) = self.shard.advance(&self.settings, self.now()) {
                if !result.is_empty() {
                    text.push(format!("at {} s", self.now_s));
                }
                self.carry_out(result, text);
            }
        }
    }

    fn carry_out(&mut self, result: TransactionResult, text: &mut Vec<String>) {
        if !result.records.is_empty()
            && let Some(error) = self.refused.take()
        {
            return self.follow(result.after, Err(error), text);
        }
        assert!(result.records.is_empty() || result.is_replayed, "only records change the state");
        for record in result.records {
            text.push(shown(&record));
            self.log.push(record.clone());
            self.shard.replay(self.log.len() as i64 - 1, None, record, self.now().wall_ms);
        }
        text.extend(result.tasks.iter().map(task));
        text.extend(result.responses.iter().map(|(_, response)| answer(response)));
        match &mut self.held {
            Some(held) => held.extend(result.after),
            None => self.follow(result.after, Ok(()), text),
        }
    }

    fn settle(&mut self, outcome: Result<(), ErrorCode>, text: &mut Vec<String>) {
        let held = self.held.take().expect("the log holds nothing back");
        self.follow(held, outcome, text);
    }

    fn follow(
        &mut self,
        after: Vec<TransactionAfter>,
        outcome: Result<(), ErrorCode>,
        text: &mut Vec<String>,
    ) {
        for after in after {
            let result = self.shard.after(after, outcome, &self.settings, self.now());
            self.carry_out(result, text);
        }
    }
}

fn producer(word: &str) -> Producer {
    let (id, epoch) = word.split_once('/').expect("PRODUCER/EPOCH");
    Producer { id: id.parse().expect("an id"), epoch: epoch.parse().expect("an epoch") }
}

fn answer(response: &TransactionResponse) -> String {
    match response {
        TransactionResponse::Done(Producer { id, epoch }) => format!("answer {id}/{epoch}"),
        TransactionResponse::Verified(missing) if missing.is_empty() => "answer verified".to_owned(),
        TransactionResponse::Verified(missing) => format!("answer without {}", shown_partitions(missing)),
        TransactionResponse::Refused(error) => format!("answer {}", error.name()),
        TransactionResponse::NeedsProducerId => "answer: another producer id is needed".to_owned(),
    }
}

fn code(name: &str) -> ErrorCode {
    let code = (-1..200).map(ErrorCode::from_code).find(|code| code.name() == name);
    code.unwrap_or_else(|| panic!("{name} is no error"))
}

fn refused(word: &str) -> RefusedMarker {
    let (place, error) = word.split_once('=').expect("topic-partition=ERROR");
    let (topic, partition) = place.rsplit_once('-').expect("topic-partition");
    let partition = partition.parse().expect("a number");
    RefusedMarker { topic: topic.to_owned(), partition, error: code(error) }
}

fn left(id: &str, status_name: &str, words: &[&str]) -> TransactionRecord {
    let (named, places): (Vec<&str>, Vec<&str>) = words.iter().partition(|word| word.contains('='));
    let named: BTreeMap<&str, i64> = named
        .iter()
        .filter_map(|word| word.split_once('='))
        .map(|(name, value)| (name, value.parse().expect("a number")))
        .collect();
    let transaction_status = status::NAMES.iter().position(|name| *name == status_name);
    let timeout_ms = named.get("timeout").map_or(60_000, |seconds| seconds * 1_000);
    let value = TransactionLogValue {
        producer_id: 7,
        next_producer_id: named.get("next").copied().unwrap_or(-1),
        // The largest value is that of transactions without a timeout.
        transaction_timeout_ms: i32::try_from(timeout_ms).unwrap_or(i32::MAX),
        transaction_status: transaction_status.expect("a status") as i8,
        producer_epoch: named.get("epoch").map_or(0, |epoch| *epoch as i16),
        transaction_partitions: Some(partitions(&places)),
        transaction_start_timestamp_ms: named.get("since").copied().unwrap_or(0) * 1_000,
        client_transaction_version: 2,
        ..TransactionLogValue::default()
    };
    TransactionRecord { transactional_id: id.to_owned(), value: Some(value) }
}

fn partitions(places: &[&str]) -> Vec<PartitionsSchema> {
    let mut topics: BTreeMap<&str, Vec<i32>> = BTreeMap::new();
    for place in places {
        let (topic, partition) = place.rsplit_once('-').expect("topic-partition");
        topics.entry(topic).or_default().push(partition.parse().expect("a number"));
    }
    let topic =
        |(topic, partition_ids): (&str, _)| PartitionsSchema { topic: topic.to_owned(), partition_ids };
    topics.into_iter().map(topic).collect()
}

fn shown_partitions(topics: &[PartitionsSchema]) -> String {
    let places = topics
        .iter()
        .flat_map(|topic| topic.partition_ids.iter().map(|partition| format!("{}-{partition}", topic.topic)));
    format!("[{}]", places.collect::<Vec<_>>().join(" "))
}

fn shown(record: &TransactionRecord) -> String {
    let Some(value) = &record.value else { return format!("record {} deleted", record.transactional_id) };
    let status = status::NAMES[value.transaction_status as usize];
    let partitions = shown_partitions(value.transaction_partitions.as_deref().unwrap_or_default());
    let (id, epoch) = (value.producer_id, value.producer_epoch);
    format!("record {} {status} producer={id} epoch={epoch} {partitions}", record.transactional_id)
}

fn task(task: &TransactionTask) -> String {
    match task {
        TransactionTask::LogTimeout { transactional_id, producer_id, timeout_ms } => {
            format!("log {transactional_id} producer={producer_id} timed out after {timeout_ms} ms")
        }
        TransactionTask::WriteMarkers(markers) => {
            let TransactionMarkers { transactional_id, producer, is_commit, partitions, .. } = markers;
            let Producer { id: producer_id, epoch: producer_epoch } = producer;
            let marker = if *is_commit { "commit" } else { "abort" };
            let partitions = shown_partitions(partitions);
            format!(
                "markers {transactional_id} {marker} producer={producer_id} epoch={producer_epoch} {partitions}"
            )
        }
    }
}
