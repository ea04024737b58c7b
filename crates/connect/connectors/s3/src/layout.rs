//! The names of objects: `topics/TOPIC/FOLDERS/TOPIC+PARTITION+OFFSET.EXTENSION`.

use std::fmt::Write;

use klamm_connect_api::{Failure, Origin, Problem, Settings, SinkRecord, Value};
use klamm_connect_transforms::date_pattern;
use klamm_time::{DAY_MS, DatePattern};

use crate::settings::{
    BY_DAY, BY_FIELDS, BY_HOUR, BY_PARTITION, DURATION, FIELDS, FOLDER_DELIMITER, LOCALE, NAME_DELIMITER,
    OFFSET_WIDTH, PARTITIONER, PATH_FORMAT, TOP_FOLDER,
};
use crate::zone::Zone;

/// Maximum length of a key in S3.
const KEY_BYTES_MAX: usize = 1024;

enum Partitioner {
    Partition,
    Fields(Vec<String>),
    Time { duration_ms: i64, pattern: DatePattern, zone: Zone },
}

pub struct Layout {
    partitioner: Partitioner,
    /// Empty, or it ends with the delimiter.
    top: String,
    delimiter: String,
    name_delimiter: String,
    offset_width: usize,
    extension: String,
}

impl Layout {
    /// # Errors
    /// A setting that the partitioner needs is missing or invalid.
    pub fn new(settings: &Settings, extension: String) -> Result<Layout, Problem> {
        let top = settings.text(&TOP_FOLDER);
        let delimiter = settings.text(&FOLDER_DELIMITER);
        if has_relative_part(top) {
            return Err(Problem::invalid(&TOP_FOLDER, top, "a folder must not be named . or .."));
        }
        Ok(Layout {
            partitioner: partitioner(settings)?,
            top: if top.is_empty() { String::new() } else { [top, delimiter].concat() },
            delimiter: delimiter.to_owned(),
            name_delimiter: settings.text(&NAME_DELIMITER).to_owned(),
            offset_width: settings.number(&OFFSET_WIDTH) as usize,
            extension,
        })
    }

    pub fn uses_times(&self) -> bool {
        matches!(self.partitioner, Partitioner::Time { .. })
    }

    /// The local time at which the folder of a time begins; 0 if folders do not depend on times.
    pub fn period(&self, time_ms: i64) -> i64 {
        let Partitioner::Time { duration_ms, zone, .. } = &self.partitioner else { return 0 };
        zone.local(time_ms).div_euclid(*duration_ms).saturating_mul(*duration_ms)
    }

    /// Replaces `out` with the folders of a record, without the top one.
    ///
    /// # Errors
    /// A bad record, if a field is missing or cannot be a name.
    pub fn folder(&self, record: &SinkRecord, period: i64, out: &mut String) -> Result<(), Failure> {
        out.clear();
        out.extend([&*record.record.topic, &*self.delimiter]);
        match &self.partitioner {
            Partitioner::Partition => _ = write!(out, "partition={}", record.origin.partition.partition),
            Partitioner::Time { pattern, .. } => pattern.append(period, out),
            Partitioner::Fields(names) => {
                for (at, name) in names.iter().enumerate() {
                    let delimiter = if at == 0 { "" } else { &self.delimiter };
                    let value = field(&record.record.value.value, name)?;
                    if value.as_str().is_some_and(|text| self.has_delimiter(text)) {
                        return Err(Failure::bad_record(format!(
                            "the field {name} cannot name a folder, because it contains / or directory.delim"
                        )));
                    }
                    _ = write!(out, "{delimiter}{name}={value}");
                }
            }
        }
        Ok(())
    }

    fn has_delimiter(&self, text: &str) -> bool {
        text.contains('/') || (!self.delimiter.is_empty() && text.contains(&self.delimiter))
    }

    /// The key of an object in `folder` that begins with this record. Its origin makes the key unique, whatever transforms do.
    ///
    /// # Errors
    /// A bad record, if S3 would refuse the key, or take it for another one.
    pub fn key(&self, folder: &str, first: &Origin) -> Result<String, Failure> {
        let Layout { top, delimiter, name_delimiter: between, offset_width, extension, .. } = self;
        let topic = &first.partition.topic;
        let partition = first.partition.partition;
        let offset = first.offset;
        let key = format!(
            "{top}{folder}{delimiter}{topic}{between}{partition}{between}{offset:0offset_width$}{extension}"
        );
        match key.len() > KEY_BYTES_MAX || has_relative_part(&key) || key.contains(char::is_control) {
            true => Err(Failure::bad_record(format!(
                "the key of its object would have more than {KEY_BYTES_MAX} bytes, a control character, or a folder named . or .."
            ))),
            false => Ok(key),
        }
    }
}

fn has_relative_part(path: &str) -> bool {
    path.split('/').any(|name| matches!(name, "." | ".."))
}

fn field<'a>(value: &'a Value, name: &str) -> Result<&'a Value, Failure> {
    let is_name = |value: &&Value| {
        matches!(value, Value::Null | Value::Boolean(_) | Value::String(_)) || value.as_i64().is_some()
    };
    let missing = || {
        Failure::bad_record(format!(
            "the value needs the field {name} with a string, an integer or a boolean"
        ))
    };
    value.get(name).filter(is_name).ok_or_else(missing)
}

fn partitioner(settings: &Settings) -> Result<Partitioner, Problem> {
    let delimiter = settings.text(&FOLDER_DELIMITER).replace('\'', "''");
    let day = format!("'year='YYYY'{delimiter}month='MM'{delimiter}day='dd");
    let is = |class| settings.is(&PARTITIONER, class);
    let (duration_ms, format) = match settings.list(&FIELDS) {
        _ if is(BY_PARTITION) => return Ok(Partitioner::Partition),
        names if is(BY_FIELDS) && names.is_empty() => {
            return Err(Problem::new(&FIELDS, "FieldPartitioner needs partition.field.name"));
        }
        names if is(BY_FIELDS) => {
            return Ok(Partitioner::Fields(names.into_iter().map(str::to_owned).collect()));
        }
        _ if is(BY_DAY) => (DAY_MS, day),
        _ if is(BY_HOUR) => (DAY_MS / 24, format!("{day}'{delimiter}hour='HH")),
        _ => (settings.number(&DURATION), settings.text(&PATH_FORMAT).trim_end_matches('/').to_owned()),
    };
    if duration_ms <= 0 {
        return Err(Problem::new(&DURATION, "TimeBasedPartitioner needs a positive partition.duration.ms"));
    }
    let pattern = pattern(&format, settings.text(&LOCALE))
        .map_err(|reason| Problem::invalid(&PATH_FORMAT, &format, reason))?;
    Ok(Partitioner::Time { duration_ms, pattern, zone: Zone::new(settings, "a partitioner by time")? })
}

/// `format` has the letters of Joda-Time, in which Y is the year of the calendar, and weeks are those of ISO 8601.
fn pattern(format: &str, locale: &str) -> Result<DatePattern, String> {
    if format.is_empty() {
        return Err("TimeBasedPartitioner needs a pattern".to_owned());
    }
    if format.contains("MMM") && !locale.starts_with("en") {
        return Err("the names of months need an English locale".to_owned());
    }
    let pattern = date_pattern::parse(format).map_err(|failure| failure.message)?;
    let translated = pattern.translated(|letter| {
        if letter == 'Y' { Some('y') } else { "yMdDHhKkms".contains(letter).then_some(letter) }
    });
    translated.map_err(|letter| format!("Klamm does not support the letter {letter}"))
}
