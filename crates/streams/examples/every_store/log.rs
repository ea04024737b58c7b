//! Prints the messages of the library, which the suite shows after a failure.

use std::fmt::{self, Write};
use std::time::UNIX_EPOCH;

use tracing::field::Field;
use tracing::span::{Attributes, Id, Record};
use tracing::{Event, Level, Metadata, Subscriber};

pub struct Log;

impl Subscriber for Log {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        metadata.is_event() && *metadata.level() <= Level::INFO
    }

    fn event(&self, event: &Event<'_>) {
        let seconds = UNIX_EPOCH.elapsed().unwrap_or_default().as_secs_f64();
        let mut line = format!("{seconds:.3} {}", event.metadata().level());
        event.record(&mut |_: &Field, value: &dyn fmt::Debug| {
            let _ = write!(line, " {value:?}");
        });
        println!("{line}");
    }

    fn new_span(&self, _: &Attributes<'_>) -> Id {
        Id::from_u64(1)
    }

    fn record(&self, _: &Id, _: &Record<'_>) {}

    fn record_follows_from(&self, _: &Id, _: &Id) {}

    fn enter(&self, _: &Id) {}

    fn exit(&self, _: &Id) {}
}
