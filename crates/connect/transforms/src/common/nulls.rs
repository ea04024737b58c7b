//! What happens to null in a field with a default, unless `replace.null.with.default` is set.
//!
//! In a sink it stays null. In a source it gets the default as in Java, because consumers already read these
//! bytes.

use klamm_connect_api::{Failure, Origin, Record, Settings, Transform, Verdict, Warnings};

use super::part::Made;
use super::settings::with_value;
use super::structs::USES_DEFAULTS;

/// A transform learns only from its records whether it is in a source or a sink, so it is made for both.
struct SourceOrSink {
    in_source: Box<dyn Transform>,
    in_sink: Box<dyn Transform>,
}

pub fn kept_in_sinks(settings: &Settings, make: &dyn Fn(&Settings) -> Made) -> Made {
    if settings.is_set(&USES_DEFAULTS) {
        return make(settings);
    }
    let in_source = make(settings)?;
    let in_sink = make(&with_value(settings, USES_DEFAULTS.name, "false")?)?;
    Ok(Box::new(SourceOrSink { in_source, in_sink }))
}

impl Transform for SourceOrSink {
    fn set_warnings(&mut self, warnings: &Warnings) {
        self.in_source.set_warnings(warnings);
        self.in_sink.set_warnings(warnings);
    }

    fn apply(&mut self, record: &mut Record, origin: Option<&Origin>) -> Result<Verdict, Failure> {
        let transform = if origin.is_some() { &mut self.in_sink } else { &mut self.in_source };
        transform.apply(record, origin)
    }
}
