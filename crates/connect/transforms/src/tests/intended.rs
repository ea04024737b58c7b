//! The results that differ from Java's on purpose. Each needs its class, and its cause in the case.

use klamm_base::calendar::DAY_MS;
use klamm_connect_api::{Decimal, Failure};

use super::read::{Words, text};
use crate::times::parse_iso;

/// Java replaces null also in a sink.
pub fn with_javas_defaults(case: &str) -> String {
    let case = case.to_owned();
    if case.contains(" replace.null.with.default=") { case } else { case + " replace.null.with.default=true" }
}

/// Two different results, in the notation of the cases.
pub struct Difference<'a> {
    pub case: &'a str,
    pub input: &'a str,
    pub java: &'a str,
    pub klamm: &'a str,
    pub failure: Option<Failure>,
}

impl Difference<'_> {
    pub fn is_intended(&self) -> bool {
        match self.case.split([' ', '$']).next().unwrap() {
            "Cast" => self.is_out_of_range() || self.keeps_early_date(),
            "TimestampConverter" => {
                self.is_out_of_range() || self.reads_iso() || self.has_misleading_format()
            }
            "Flatten" => self.accepts_big_integer(),
            "MaskField" => self.passes_tombstone(),
            "ExtractNewRecordState" => self.keeps_null_when_dropping_fields(),
            "CopyValue" | "DebeziumTransform" | "KafkaMetadataTransform" => self.keeps_null(),
            _ => false,
        }
    }

    fn setting(&self, name: &str) -> Option<&str> {
        self.case.split(' ').find_map(|word| word.strip_prefix(name)?.strip_prefix('='))
    }

    /// Whether `is_allowed` accepts each word of Java's result that differs, with Klamm's word in its place.
    fn differs_only_in(&self, is_allowed: fn(&str, &str) -> bool) -> bool {
        let (java, klamm) = (self.java.split(' '), self.klamm.split(' '));
        java.clone().count() == klamm.clone().count()
            && java.zip(klamm).all(|(java, klamm)| java == klamm || is_allowed(java, klamm))
    }

    /// Java cuts off a number, takes the largest one, or counts 30 February into March.
    fn is_out_of_range(&self) -> bool {
        self.failure.as_ref().is_some_and(|failure| failure.message.contains("is out of range for"))
    }

    /// Java casts everything before 2 January 1970 to its time of day.
    fn keeps_early_date(&self) -> bool {
        let mut times = self.input.split(' ').filter_map(|word| word.strip_prefix('t')?.parse::<i64>().ok());
        times.any(|millis| millis < DAY_MS)
            && self.differs_only_in(|java, klamm| {
                java == "s00:00:00.000Z"
                    || klamm.split_once('T').is_some_and(|(_, time)| java == format!("s{time}"))
            })
    }

    fn reads_iso(&self) -> bool {
        let mut texts = self.input.split(' ').filter_map(|word| word.strip_prefix('s'));
        self.java == "refused" && texts.any(|word| parse_iso(&text(word)).is_some())
    }

    /// Java takes a fraction of any length for milliseconds, and `Y` for the year of the week.
    fn has_misleading_format(&self) -> bool {
        let format = self.setting("format").unwrap_or_default();
        let mut texts = self.input.split(' ').filter(|word| word.starts_with('s') && word.contains(':'));
        let has_other_fraction = texts.any(|word| {
            word.split_once('.')
                .is_some_and(|(_, rest)| rest.bytes().take_while(u8::is_ascii_digit).count() != 3)
        });
        let is_misleading = format.starts_with("YYYY-MM")
            || format.contains(".SSSS")
            || (format.contains(".S") && has_other_fraction);
        is_misleading && self.failure.is_none()
    }

    fn accepts_big_integer(&self) -> bool {
        let mut decimals = self.input.split(' ').filter_map(|word| Decimal::parse(word.strip_prefix('m')?));
        self.java == "refused" && decimals.any(|number| number.is_big_integer())
    }

    fn passes_tombstone(&self) -> bool {
        let (_, record) = Words::new(self.input).record();
        let part = if self.case.contains("$Key") { record.key } else { record.value };
        self.java == "refused" && part.value.is_null()
    }

    /// Iceberg's transforms replace each null by its default, and fail if that is a struct.
    fn keeps_null(&self) -> bool {
        let is_struct_with_default = |word: &str| word.starts_with("STRUCT,?") && word.ends_with(",=");
        match self.java {
            "refused" => self.input.split(' ').any(is_struct_with_default),
            _ => self.differs_only_in(|_, klamm| klamm == "_"),
        }
    }

    /// Debezium ignores `replace.null.with.default=false` when it drops fields.
    fn keeps_null_when_dropping_fields(&self) -> bool {
        let is_required =
            self.failure.as_ref().is_some_and(|failure| failure.message.contains("null used for required"));
        self.setting("replace.null.with.default") == Some("false")
            && self.setting("drop.fields.header.name").is_some()
            && (is_required || self.klamm.contains(" _"))
    }
}
