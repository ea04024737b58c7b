//! Small plug-ins, which note in a journal what happens to them.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Duration;

use klamm_connect_api::*;

static JOURNALS: Mutex<BTreeMap<String, Vec<String>>> = Mutex::new(BTreeMap::new());

pub fn note(connector: &str, entry: String) {
    JOURNALS.lock().unwrap().entry(connector.to_owned()).or_default().push(entry);
}

/// The entries that begin with `kind`, without it.
pub fn journal(connector: &str, kind: &str) -> Vec<String> {
    let journals = JOURNALS.lock().unwrap();
    let entries = journals.get(connector).into_iter().flatten();
    entries.filter_map(|entry| Some(entry.strip_prefix(kind)?.trim().to_owned())).collect()
}

pub fn plugins() -> Plugins {
    const ALL: &[Role] = &[Role::Key, Role::Value, Role::Header];
    const LENGTH: Setting = Setting::int("length").default("9");
    Plugins::default()
        .source::<Numbers>("test.NumbersConnector")
        .with_task_class("test.NumbersTask")
        .sink::<Collect>("test.CollectConnector")
        .converter("test.TextConverter", &[LENGTH], ALL, |_, _| Ok(Box::new(Text { has_schema: false })))
        .transform("org.apache.kafka.connect.transforms.RegexRouter", &[REGEX, REPLACEMENT], |settings| {
            Ok(Box::new(Route(settings.text(&REPLACEMENT).to_owned())))
        })
        .predicate(
            "org.apache.kafka.connect.transforms.predicates.TopicNameMatches",
            &[PATTERN],
            |settings| Ok(Box::new(Matches(Pattern::new(settings.text(&PATTERN))?))),
        )
}

/// A text that begins with `!` is bad, and one with `?` meets an outage. The first value needs a lookup. The first
/// `slow` of a topic takes 3.5 s.
struct Text {
    has_schema: bool,
}

impl Text {
    fn check(&self, text: &str) -> Result<(), ConvertFault> {
        match text.chars().next() {
            _ if !self.has_schema => Err(ConvertFault::MustLookUp),
            Some('!') => Err(Failure::bad_record(format!("{text} is bad")).into()),
            Some('?') => Err(Failure::transient("the registry is down").into()),
            _ => Ok(()),
        }
    }
}

impl Converter for Text {
    fn encode(&mut self, _: &str, data: &SchemaAndValue, out: &mut Vec<u8>) -> Result<bool, ConvertFault> {
        let Some(text) = data.value.as_str() else { return Ok(false) };
        out.extend_from_slice(text.as_bytes());
        self.check(text).map(|()| true)
    }

    fn decode(&mut self, topic: &str, bytes: Option<&Bytes>) -> Result<SchemaAndValue, ConvertFault> {
        let text = bytes.map(|bytes| String::from_utf8_lossy(bytes).into_owned());
        if text.as_deref() == Some("slow") && journal(topic, "[slow]").is_empty() {
            note(topic, "[slow]".to_owned());
            std::thread::sleep(Duration::from_millis(3500));
        }
        self.check(text.as_deref().unwrap_or_default()).map(|()| SchemaAndValue::schemaless(text))
    }

    fn look_up(&mut self) -> LocalFuture<'_, Result<(), Failure>> {
        self.has_schema = true;
        Box::pin(std::future::ready(Ok(())))
    }
}

const REGEX: Setting = Setting::string("regex").required();
const REPLACEMENT: Setting = Setting::string("replacement").required();
const PATTERN: Setting = Setting::string("pattern").required().importance(Importance::Medium);

/// Sets the topic. Without one, it drops the record.
struct Route(String);

impl Transform for Route {
    fn apply(&mut self, record: &mut Record, _: Option<&Origin>) -> Result<Verdict, Failure> {
        record.topic = self.0.as_str().into();
        Ok(if self.0.is_empty() { Verdict::Drop } else { Verdict::Keep })
    }
}

/// Tests the value.
struct Matches(Pattern);

impl Predicate for Matches {
    fn test(&mut self, record: &Record) -> Result<bool, Failure> {
        self.0.matches(record.value.value.as_str().unwrap_or_default())
    }
}

const TOPIC: Setting = Setting::string("topic");
const COUNT: Setting = Setting::long("count").default("3");
const PLANNED: Setting = Setting::int("planned").default("1");
const PIN: Setting = Setting::password("pin");
/// Entries such as `transient@2`, which happen once, in place of that number.
const SCRIPT: Setting = Setting::list("script");

/// Whether an entry of the script happens now.
fn happens(settings: &Settings, context: &Context, entry: &str) -> bool {
    let is_due = settings.list(&SCRIPT).contains(&entry)
        && journal(&context.connector, &format!("[{entry}]")).is_empty();
    if is_due {
        note(&context.connector, format!("[{entry}]"));
    }
    is_due
}

/// Counts from 1, one number per poll; each third one ends a transaction. Without a topic, it returns only offsets.
struct Numbers {
    settings: Settings,
    context: Context,
    last: i64,
    _gauges: [Gauge; 2],
}

fn partition() -> Fields {
    Fields::default().with("table", "t").with("id", 1)
}

/// Notes a line as a logger would show it.
fn log(settings: &Settings, context: &Context) {
    note(&context.connector, crate::hide_secrets(format!("log {}", settings.text(&PIN))));
}

impl Connector for Numbers {
    const SETTINGS: &'static [Setting] =
        &[TOPIC, COUNT, PLANNED, PIN, SCRIPT, Setting::string("old").unsupported()];

    async fn probe(settings: &Settings, context: &Context) -> Vec<Problem> {
        log(settings, context);
        settings
            .optional(&PIN)
            .map(|pin| Problem::new(&PIN, format!("{pin} is refused")))
            .into_iter()
            .collect()
    }

    async fn open(settings: &Settings, context: &Context) -> Result<Numbers, Failure> {
        let last =
            context.offset(&partition()).await?.and_then(|offset| offset.get("n")?.as_i64()).unwrap_or(0);
        note(&context.connector, format!("open {last}"));
        log(settings, context);
        let _gauges = ["first_number", "kafka_connect_worker_task_count"]
            .map(|name| context.metrics.gauge(name, &[("table", "\"t\"")]));
        _gauges[0].set(last as f64 + 0.5);
        Ok(Numbers { settings: settings.clone(), context: context.clone(), last, _gauges })
    }

    async fn close(self) {
        note(&self.context.connector, "close".to_owned());
    }
}

impl Source for Numbers {
    const DEFINES_TRANSACTIONS: bool = true;

    async fn plan(settings: &Settings, context: &Context, tasks: &Tasks) -> Result<(), Failure> {
        if happens(settings, context, "transient@plan") {
            return Err(Failure::transient("no plan"));
        }
        let added = |index| {
            Properties::from([
                ("index".into(), format!("{index}")),
                ("pin".into(), settings.text(&PIN).into()),
            ])
        };
        tasks.set((0..settings.number(&PLANNED)).map(added).collect());
        Ok(())
    }

    async fn poll(&mut self, batch: &mut Batch) -> Result<(), Failure> {
        tokio::time::sleep(Duration::from_millis(2)).await;
        let (next, name) = (self.last + 1, &self.context.connector);
        if next > self.settings.number(&COUNT) {
            return Ok(());
        }
        let happens = |what: &str| happens(&self.settings, &self.context, &format!("{what}@{next}"));
        let cause = format!("{} with {}", self.settings.text(&TOPIC), self.settings.text(&PIN));
        assert!(!happens("panic"), "broken: {cause}");
        if happens("block") {
            while journal(name, "release").is_empty() {
                std::thread::sleep(Duration::from_millis(2));
            }
        }
        if happens("transient") {
            return Err(Failure::transient(format!("cannot reach {cause}")));
        }
        if let Some(topic) = self.settings.optional(&TOPIC) {
            let marks = [("bad", "!"), ("outage", "?")];
            let prefix = marks.iter().find(|(what, _)| happens(what)).map_or("", |(_, mark)| mark);
            let paddings = [("large", 2_000_000), ("wide", 3000)];
            let width = paddings.iter().find(|(what, _)| happens(what)).map_or(0, |(_, width)| *width);
            let padding = " ".repeat(width);
            let mut record =
                Record::new(topic, SchemaAndValue::schemaless(format!("{prefix}{next}{padding}")));
            record.key = SchemaAndValue::schemaless(format!("key {next}"));
            record.headers.push(Header { key: "h".into(), value: SchemaAndValue::schemaless("v") });
            batch.push_tracked(record, next.unsigned_abs());
            if happens("followed") {
                batch.push(Record::new(topic, SchemaAndValue::schemaless(format!("after {next}"))));
            }
        }
        batch.set_offset(&partition(), Fields::default().with("n", next));
        batch.ends_transaction = next % 3 == 0;
        batch.requests_commit = happens("commit");
        self.last = next;
        Ok(())
    }

    async fn delivered(&mut self, receipts: &[Receipt]) -> Result<(), Failure> {
        receipts
            .iter()
            .for_each(|receipt| note(&self.context.connector, format!("receipt {}", receipt.token)));
        Ok(())
    }

    async fn committed(&mut self, offsets: &[SourceOffset]) -> Result<(), Failure> {
        let last = offsets[0].offset.as_ref().and_then(|offset| offset.get("n")?.as_i64());
        note(&self.context.connector, format!("committed {}", last.unwrap()));
        Ok(())
    }

    async fn paused(&mut self) -> Result<Paused, Failure> {
        note(&self.context.connector, format!("paused {}", self.last));
        Ok(if self.settings.list(&SCRIPT).contains(&"closes") { Paused::Close } else { Paused::Stay })
    }
}

impl Drop for Numbers {
    fn drop(&mut self) {
        note(&self.context.connector, "drop".to_owned());
    }
}

/// Keeps records until a flush, or with the script `keeps` until it is drained, and then notes them. It rejects the value `reject`, and ignores a refusal.
struct Collect {
    settings: Settings,
    context: Context,
    kept: Vec<SinkRecord>,
}

impl Connector for Collect {
    const SETTINGS: &'static [Setting] = &[SCRIPT];

    async fn alter_offsets(
        _: &Settings,
        context: &Context,
        changes: &[SourceOffset],
    ) -> Result<bool, Failure> {
        note(&context.connector, format!("altered {}", changes.len()));
        Ok(changes.is_empty())
    }

    async fn open(settings: &Settings, context: &Context) -> Result<Collect, Failure> {
        Ok(Collect { settings: settings.clone(), context: context.clone(), kept: Vec::new() })
    }
}

impl Sink for Collect {
    async fn assigned(
        &mut self,
        partitions: &[TopicPartition],
        offsets: &mut SinkOffsets,
    ) -> Result<(), Failure> {
        note(
            &self.context.connector,
            format!("assigned {} {}", self.context.task.unwrap(), partitions.len()),
        );
        if happens(&self.settings, &self.context, "seek@2") {
            offsets.insert(partitions[0].clone(), SinkOffset { offset: 2, metadata: "plan".to_owned() });
            self.context.commit(offsets).await?;
        }
        Ok(())
    }

    async fn put(&mut self, records: Vec<SinkRecord>) -> Result<(), Failure> {
        if self.settings.list(&SCRIPT).contains(&"busy") {
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
        for record in records {
            let value = record.record.value.value.to_string();
            if happens(&self.settings, &self.context, &format!("transient@{value}")) {
                return Err(Failure::transient("the destination is down"));
            }
            note(&self.context.connector, format!("put {value}"));
            match value.as_str() {
                "reject" => {
                    drop(self.context.reject(&record.origin, Failure::bad_record("it is refused")).await)
                }
                _ => self.kept.push(record),
            }
        }
        Ok(())
    }

    async fn flush(&mut self, offsets: &mut SinkOffsets) -> Result<(), Failure> {
        if !self.settings.list(&SCRIPT).contains(&"keeps") {
            return self.drain().await;
        }
        offsets.retain(|partition, _| self.kept.iter().all(|record| record.origin.partition != *partition));
        Ok(())
    }

    async fn drain(&mut self) -> Result<(), Failure> {
        for SinkRecord { record, .. } in self.kept.drain(..) {
            note(&self.context.connector, format!("wrote {} {}", record.topic, record.value.value));
        }
        Ok(())
    }

    async fn revoked(&mut self, partitions: &[TopicPartition]) -> Result<(), Failure> {
        if happens(&self.settings, &self.context, "slow@revoked") {
            // Afterwards the idle `put` is overdue, so the next polls do not wait.
            tokio::time::sleep(Duration::from_millis(1100)).await;
        }
        self.kept.retain(|record| !partitions.contains(&record.origin.partition));
        Ok(())
    }
}
