//! Plug-ins that tell the tests what their tasks do.

use std::sync::Mutex;
use std::time::Duration;

use klamm_connect_api::*;

/// What has happened, each with the name of its connector.
static JOURNAL: Mutex<Vec<(String, String)>> = Mutex::new(Vec::new());

const TOPIC: Setting = Setting::string("topic").default("unused");
/// Each task writes the numbers below it.
const COUNT: Setting = Setting::long("count").default("0");
/// The task with this number fails at its first start.
const FAILING: Setting = Setting::int("failing");
const PIN: Setting = Setting::password("pin");
const PROGRESS: Setting = Setting::string("progress");
const WARNING: Setting = Setting::string("warning");
const CLOSE_TIME: Setting = Setting::long("close.ms").default("0");

pub fn all() -> Plugins {
    let text = |_: &Settings, _| Ok(Box::new(Text) as Box<dyn Converter>);
    let plugins = Plugins::default()
        .source::<Counter>("test.CounterConnector")
        .sink::<Collector>("test.CollectorConnector");
    let plugins = plugins.converter(
        "org.apache.kafka.connect.storage.SimpleHeaderConverter",
        &[],
        &[Role::Header],
        text,
    );
    plugins.converter("test.Text", &[], &[Role::Key, Role::Value], text)
}

/// The entries of a connector that begin with `prefix`, without it.
pub fn journal(connector: &str, prefix: &str) -> Vec<String> {
    let journal = JOURNAL.lock().unwrap();
    let entries = journal.iter().filter(|(name, _)| name == connector);
    entries.filter_map(|(_, entry)| Some(entry.strip_prefix(prefix)?.to_owned())).collect()
}

fn note(connector: &str, entry: String) {
    JOURNAL.lock().unwrap().push((connector.to_owned(), entry));
}

struct Text;

impl Converter for Text {
    fn encode(&mut self, _: &str, data: &SchemaAndValue, out: &mut Vec<u8>) -> Result<bool, ConvertFault> {
        Ok(data.value.as_str().map(|text| out.extend(text.bytes())).is_some())
    }

    fn decode(&mut self, _: &str, bytes: Option<&Bytes>) -> Result<SchemaAndValue, ConvertFault> {
        Ok(SchemaAndValue::schemaless(
            bytes.map(|bytes| Value::String(String::from_utf8_lossy(bytes).into())),
        ))
    }
}

struct Counter {
    settings: Settings,
    connector: String,
    task: u32,
    next: i64,
}

fn partition(task: u32) -> Fields {
    Fields::default().with("task", i64::from(task))
}

fn warn(place: &str, settings: &Settings, context: &Context) {
    if settings.is_set(&WARNING) {
        context.warn("configured", format!("{place}: {}", settings.text(&WARNING)));
    }
}

impl Connector for Counter {
    const SETTINGS: &'static [Setting] = &[TOPIC, COUNT, FAILING, PIN, CLOSE_TIME, WARNING, PROGRESS];

    fn warnings(settings: &Settings) -> Vec<Problem> {
        let problem = Problem::new(&WARNING, format!("settings: {}", settings.text(&WARNING)));
        Vec::from_iter(settings.is_set(&WARNING).then_some(problem))
    }

    async fn probe(settings: &Settings, context: &Context) -> Vec<Problem> {
        warn("probe", settings, context);
        Vec::new()
    }

    async fn act(action: &Action, _: &Settings, _: &Context) -> Result<serde_json::Value, Failure> {
        if action.name != "verify" {
            return Err(action.unknown());
        }
        Ok(action.sources.iter().map(|(name, properties)| format!("{name} {}", properties["pin"])).collect())
    }

    async fn open(settings: &Settings, context: &Context) -> Result<Counter, Failure> {
        let (connector, task) = (context.connector.clone(), context.task.unwrap());
        if settings.optional_number(&FAILING) == Some(task.into()) && journal(&connector, "failed").is_empty()
        {
            note(&connector, "failed".to_owned());
            return Err(Failure::fatal("as configured"));
        }
        warn("task", settings, context);
        if let Some(progress) = settings.optional(&PROGRESS) {
            context.report_progress("configured", progress);
        }
        let offset = context.offset(&partition(task)).await?;
        note(&connector, format!("task {task} opened"));
        Ok(Counter {
            settings: settings.clone(),
            connector,
            task,
            next: offset.and_then(|offset| offset.get("next")?.as_i64()).unwrap_or(0),
        })
    }

    async fn close(self) {
        tokio::time::sleep(self.settings.millis(&CLOSE_TIME)).await;
        note(&self.connector, "stopped gracefully".to_owned());
    }
}

/// Also an abandoned task notes its end.
impl Drop for Counter {
    fn drop(&mut self) {
        note(&self.connector, format!("task {} closed", self.task));
    }
}

impl Source for Counter {
    fn supports_exactly_once(_: &Settings) -> bool {
        true
    }

    async fn plan(_: &Settings, _: &Context, tasks: &Tasks) -> Result<(), Failure> {
        tasks.set(vec![Properties::new(); tasks.max()]);
        Ok(())
    }

    async fn poll(&mut self, batch: &mut Batch) -> Result<(), Failure> {
        tokio::time::sleep(Duration::from_millis(20)).await;
        if self.next < self.settings.number(&COUNT) {
            let value = Value::String(format!("{}:{}", self.task, self.next).into());
            batch.push(Record::new(self.settings.text(&TOPIC), SchemaAndValue::schemaless(value)));
            self.next += 1;
            batch.set_offset(&partition(self.task), Fields::default().with("next", self.next));
        }
        Ok(())
    }
}

struct Collector(String);

impl Connector for Collector {
    const SETTINGS: &'static [Setting] = &[];

    async fn open(_: &Settings, context: &Context) -> Result<Collector, Failure> {
        Ok(Collector(context.connector.clone()))
    }
}

impl Sink for Collector {
    async fn put(&mut self, records: Vec<SinkRecord>) -> Result<(), Failure> {
        records
            .iter()
            .for_each(|one| note(&self.0, format!("got {}", one.record.value.value.as_str().unwrap())));
        Ok(())
    }
}
