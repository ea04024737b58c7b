//! Sends the lines of a file or of standard input (Kafka: `FileStreamSourceConnector`, `FileStreamSourceTask`).

use std::sync::Arc;
use std::time::Duration;

use klamm_connect_api::settings::Rule;
use klamm_connect_api::{
    Batch, Connector, Context, Failure, Fields, Importance, Problem, Record, Schema, SchemaAndValue, Setting,
    Settings, Source, SourceOffset, Type, Value,
};
use tokio::time::{sleep, timeout};
use tracing::warn;

use super::followed::FollowedFile;
use super::lines::Line;
use super::location::Location;
use super::offset::{CHECKSUM, FILENAME, POSITION, check_change, parse_position};
use super::standard_input::{SharedInput, standard_input};
use crate::clock::now_ms;

const FILE: Setting = Setting::string("file").importance(Importance::High).doc(
    "File to read, inside the worker's klamm.connect.file.folders. By default the worker's standard input.",
);
const TOPIC: Setting = Setting::string("topic").required().rule(Rule::NotEmpty).doc("Topic for the lines.");
const BATCH_SIZE: Setting = Setting::int("batch.size")
    .default("2000")
    .importance(Importance::Low)
    .doc("Maximum number of lines in one poll.");
const INVALID_TEXT: Setting =
    Setting::string("klamm.invalid.utf8").default("fail").rule(Rule::OneOfAnyCase(&["fail", "replace"])).doc(
        "Whether a line of the file that is not UTF-8 stops the task, or gets U+FFFD for its invalid bytes.",
    );

/// A poll ends when its lines have this size.
const BATCH_BYTES: usize = 4 << 20;
/// Time between two reads at the end of a file.
const PAUSE: Duration = Duration::from_millis(100);

pub struct FileSource {
    input: Input,
    partition: Fields,
    records: Records,
}

pub(super) enum Input {
    File(FollowedFile),
    Standard(SharedInput),
}

/// Makes records of lines.
struct Records {
    topic: Arc<str>,
    schema: Schema,
    /// Maximum number of records in a batch.
    count_max: usize,
    /// The name of the input in messages.
    name: String,
    /// Number of lines that were not UTF-8.
    damaged: u64,
    replaces_invalid: bool,
    /// The position of the line that is not UTF-8 and stops the task.
    refused_at: Option<u64>,
}

impl Connector for FileSource {
    const SETTINGS: &'static [Setting] = &[FILE, TOPIC, BATCH_SIZE, INVALID_TEXT];

    async fn probe(settings: &Settings, context: &Context) -> Vec<Problem> {
        Location::problems(settings, &FILE, context)
    }

    async fn alter_offsets(
        settings: &Settings,
        _: &Context,
        changes: &[SourceOffset],
    ) -> Result<bool, Failure> {
        if settings.text(&FILE).is_empty() {
            return Err(Failure::fatal(
                "Offsets cannot be modified if the 'file' configuration is unspecified. This is because stdin is used \
                 for input and offsets are not tracked.",
            ));
        }
        for change in changes {
            check_change(change).map_err(Failure::fatal)?;
        }
        Ok(true)
    }

    async fn open(settings: &Settings, context: &Context) -> Result<FileSource, Failure> {
        let Some(location) = Location::from_settings(settings, &FILE, context) else {
            return Ok(FileSource::new(settings, Input::Standard(standard_input())));
        };
        let stored = context.offset(&partition(settings)).await?;
        let position = match stored.as_ref().and_then(|offset| offset.get(POSITION)) {
            None | Some(Value::Null) => 0,
            Some(value) => parse_position(value)?,
        };
        let checksum = stored.as_ref().and_then(|offset| offset.get(CHECKSUM)).and_then(Value::as_i64);
        let file = FollowedFile::new(location, position, checksum)?;
        Ok(FileSource::new(settings, Input::File(file)))
    }
}

impl Source for FileSource {
    fn supports_exactly_once(settings: &Settings) -> bool {
        !settings.text(&FILE).is_empty()
    }

    async fn poll(&mut self, batch: &mut Batch) -> Result<(), Failure> {
        self.records.check_refused()?;
        let mut checksum = None;
        let position = match &mut self.input {
            Input::File(file) => {
                self.records.fill(batch, &mut || file.next_line())?;
                let position = self.records.refused_at.unwrap_or(file.position());
                if batch.records.is_empty() {
                    sleep(PAUSE).await;
                } else {
                    checksum = file.checksum(position);
                }
                Value::Int64(position.cast_signed())
            }
            Input::Standard(input) => {
                // If no line arrives in time, the batch stays empty.
                if let Ok(outcome) = timeout(Batch::WAIT, self.records.fill_from_input(batch, input)).await {
                    outcome?;
                }
                // Standard input has no position to continue from.
                Value::Null
            }
        };
        if !batch.records.is_empty() {
            let mut offset = Fields::default().with(POSITION, position);
            if let Some(checksum) = checksum {
                offset = offset.with(CHECKSUM, checksum);
            }
            batch.set_offset(&self.partition, offset);
        }
        Ok(())
    }
}

impl FileSource {
    pub(super) fn new(settings: &Settings, input: Input) -> FileSource {
        let name = match settings.optional(&FILE) {
            None | Some("") => "standard input",
            Some(name) => name,
        };
        let records = Records {
            topic: settings.text(&TOPIC).into(),
            schema: Schema::required(Type::String),
            count_max: settings.number(&BATCH_SIZE).max(1) as usize,
            name: name.to_owned(),
            damaged: 0,
            // A line of standard input cannot be read again, so a failure would lose it.
            replaces_invalid: settings.is(&INVALID_TEXT, "replace") || matches!(input, Input::Standard(_)),
            refused_at: None,
        };
        FileSource { input, partition: partition(settings), records }
    }
}

type NextLine<'a> = &'a mut dyn FnMut() -> Result<Option<Line>, Failure>;

impl Records {
    /// Adds lines until the batch is full or no further line is complete. The lines before a failure are sent
    /// first; `next_line` repeats the failure in the next poll.
    fn fill(&mut self, batch: &mut Batch, next_line: NextLine<'_>) -> Result<(), Failure> {
        let timestamp_ms = Some(now_ms());
        let mut bytes = 0;
        while batch.records.len() < self.count_max && bytes < BATCH_BYTES {
            let line = match next_line() {
                Ok(Some(line)) => line,
                Err(failure) if batch.records.is_empty() => return Err(failure),
                Ok(None) | Err(_) => break,
            };
            if line.has_replacements {
                if !self.replaces_invalid {
                    self.refused_at = Some(line.begin);
                    break;
                }
                self.count_damaged(&line);
            }
            bytes += line.text.len();
            let record = Record::new(self.topic.clone(), SchemaAndValue::new(&self.schema, line.text));
            batch.push(Record { timestamp_ms, ..record });
        }
        Ok(())
    }

    fn check_refused(&self) -> Result<(), Failure> {
        let Some(position) = self.refused_at else { return Ok(()) };
        Err(Failure::fatal(format!(
            "the line at position {position} of {} is not valid UTF-8; convert the file from there on and restart \
             the task, or set klamm.invalid.utf8=replace, which loses the invalid bytes",
            self.name
        )))
    }

    /// Waits until standard input has at least one line, and adds the lines that have arrived.
    async fn fill_from_input(&mut self, batch: &mut Batch, input: &SharedInput) -> Result<(), Failure> {
        let mut input = input.lock().await;
        loop {
            self.fill(batch, &mut || input.next_line())?;
            if !batch.records.is_empty() {
                return Ok(());
            }
            input.wait().await;
        }
    }

    /// Warns when the count reaches a power of two, so that a file in another encoding does not flood the log.
    fn count_damaged(&mut self, line: &Line) {
        self.damaged += 1;
        if self.damaged.is_power_of_two() {
            warn!(
                "the line at position {} of {} is not valid UTF-8, and U+FFFD replaces the invalid bytes; such lines so \
                 far: {}",
                line.begin, self.name, self.damaged
            );
        }
    }
}

/// The source partition. As in Java, it has the setting's text as the file's name, not the resolved path.
fn partition(settings: &Settings) -> Fields {
    Fields::default().with(FILENAME, settings.optional(&FILE))
}
