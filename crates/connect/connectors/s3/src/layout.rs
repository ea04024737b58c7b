//! The names of objects: `topics/TOPIC/FOLDERS/TOPIC+PARTITION+OFFSET.EXTENSION`.

use std::fmt::Write;

use klamm_connect_api::{Failure, Origin, Problem, Settings, SinkRecord, Value};
use klamm_connect_transforms::date_pattern;
use klamm_time::{DAY_MS, DatePattern};

use crate::field;
use crate::settings::{
    BY_DAY, BY_FIELDS, BY_HOUR, BY_PARTITION, DURATION, FIELDS, FOLDER_DELIMITER, LOCALE, NAME_DELIMITER,
    OFFSET_WIDTH, PARTITIONER, PATH_FORMAT, TOP_FOLDER,
};
use crate::zone::Zone;

/// Maximum length of a key in S3.
const KEY_BYTES_MAX: usize = 1024;

/// What the folders within that of a topic are named after (`partitioner.class`).
enum Partitioner {
    /// The number of the partition.
    Partition,
    /// The values of these fields, with one level of folders for each.
    Fields(Vec<String>),
    /// The period of `duration_ms` that contains the time of the record.
    Time { duration_ms: i64, pattern: DatePattern, zone: Zone },
}

pub struct Layout {
    partitioner: Partitioner,
    /// The setting `topics.dir` followed by the delimiter, or empty if the setting is.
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
        out.push_str(&record.record.topic);
        out.push_str(&self.delimiter);
        match &self.partitioner {
            Partitioner::Partition => {
                // Writing to a string cannot fail.
                let _ = write!(out, "partition={}", record.origin.partition.partition);
            }
            Partitioner::Time { pattern, .. } => pattern.append(period, out),
            Partitioner::Fields(names) => {
                self.append_field_folders(names, &record.record.value.value, out)?
            }
        }
        Ok(())
    }

    /// Appends a folder `name=value` for each of the fields.
    fn append_field_folders(
        &self,
        names: &[String],
        record_value: &Value,
        out: &mut String,
    ) -> Result<(), Failure> {
        for (index, name) in names.iter().enumerate() {
            let value = folder_field(record_value, name)?;
            if value.as_str().is_some_and(|text| self.has_delimiter(text)) {
                return Err(Failure::bad_record(format!(
                    "the field {name} cannot name a folder, because it contains / or directory.delim"
                )));
            }
            if index > 0 {
                out.push_str(&self.delimiter);
            }
            let _ = write!(out, "{name}={value}");
        }
        Ok(())
    }

    fn has_delimiter(&self, text: &str) -> bool {
        text.contains('/') || (!self.delimiter.is_empty() && text.contains(&self.delimiter))
    }

    /// Returns the key of an object in `folder` whose first record has the origin `first`. The key is unique
    /// because it has the original topic, partition and offset, which no transform can change.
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
        if key.len() > KEY_BYTES_MAX || has_relative_part(&key) || key.contains(char::is_control) {
            return Err(Failure::bad_record(format!(
                "the key of its object would have more than {KEY_BYTES_MAX} bytes, a control character, or a folder named . or .."
            )));
        }
        Ok(key)
    }

    /// Divides a key into its offset, and the part before it that names the folder and the partition.
    pub fn split_key<'a>(&self, key: &'a str) -> Option<(&'a str, i64)> {
        let name = key.strip_suffix(self.extension.as_str())?;
        let stem = name.trim_end_matches(|character: char| character.is_ascii_digit());
        Some((stem, name[stem.len()..].parse().ok()?))
    }
}

fn has_relative_part(path: &str) -> bool {
    path.split('/').any(|name| matches!(name, "." | ".."))
}

/// Returns the value of a field, if a folder can be named after its type.
fn folder_field<'a>(record_value: &'a Value, name: &str) -> Result<&'a Value, Failure> {
    match field::find(record_value, name).map(|(_, value)| value) {
        Some(value @ (Value::Null | Value::Boolean(_) | Value::String(_))) => Ok(value),
        Some(value) if value.as_i64().is_some() => Ok(value),
        _ => Err(Failure::bad_record(format!(
            "the value needs the field {name} with a string, an integer or a boolean"
        ))),
    }
}

fn partitioner(settings: &Settings) -> Result<Partitioner, Problem> {
    if settings.is(&PARTITIONER, BY_PARTITION) {
        return Ok(Partitioner::Partition);
    }
    if settings.is(&PARTITIONER, BY_FIELDS) {
        let names = settings.list(&FIELDS);
        if names.is_empty() {
            return Err(Problem::new(&FIELDS, "FieldPartitioner needs partition.field.name"));
        }
        return Ok(Partitioner::Fields(names.into_iter().map(str::to_owned).collect()));
    }
    time_partitioner(settings)
}

/// `DailyPartitioner` and `HourlyPartitioner` are a `TimeBasedPartitioner` with a fixed duration and pattern.
fn time_partitioner(settings: &Settings) -> Result<Partitioner, Problem> {
    // The delimiter becomes literal text of the pattern, in which a quote is written twice.
    let delimiter = settings.text(&FOLDER_DELIMITER).replace('\'', "''");
    let day = format!("'year='YYYY'{delimiter}month='MM'{delimiter}day='dd");
    let (duration_ms, format) = if settings.is(&PARTITIONER, BY_DAY) {
        (DAY_MS, day)
    } else if settings.is(&PARTITIONER, BY_HOUR) {
        (DAY_MS / 24, format!("{day}'{delimiter}hour='HH"))
    } else {
        (settings.number(&DURATION), settings.text(&PATH_FORMAT).trim_end_matches('/').to_owned())
    };
    if duration_ms <= 0 {
        return Err(Problem::new(&DURATION, "TimeBasedPartitioner needs a positive partition.duration.ms"));
    }
    let pattern = pattern(&format, settings.text(&LOCALE))
        .map_err(|reason| Problem::invalid(&PATH_FORMAT, &format, reason))?;
    Ok(Partitioner::Time { duration_ms, pattern, zone: Zone::new(settings, "a partitioner by time")? })
}

/// `format` has the letters of Joda-Time, in which Y is the year of the calendar, and weeks are those of ISO
/// 8601.
fn pattern(format: &str, locale: &str) -> Result<DatePattern, String> {
    if format.is_empty() {
        return Err("TimeBasedPartitioner needs a pattern".to_owned());
    }
    if format.contains("MMM") && !locale.starts_with("en") {
        return Err("the names of months need an English locale".to_owned());
    }
    let pattern = date_pattern::parse(format).map_err(|failure| failure.message)?;
    let translated = pattern.translated(|letter| match letter {
        'Y' => Some('y'),
        // These mean the same in Joda-Time and in `SimpleDateFormat`.
        'y' | 'M' | 'd' | 'D' | 'H' | 'h' | 'K' | 'k' | 'm' | 's' => Some(letter),
        _ => None,
    });
    translated.map_err(|letter| format!("Klamm does not support the letter {letter}"))
}
