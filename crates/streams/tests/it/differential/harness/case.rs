//! A topology, and the ways in which it differs from Java's on purpose.

use klamm_streams::{Builder, TestDriver, Topic, Topology};

use super::line::Line;

/// A topic of strings, in which keys and values may be null.
pub fn topic(name: &'static str) -> Topic<Option<String>, Option<String>> {
    Topic::new(name)
}

/// Changes the records that one step has written, in the results of both sides.
type Adjustment = Box<dyn Fn(&mut Vec<Line>)>;

pub struct Case {
    pub(super) name: String,
    build: Box<dyn Fn(&Builder)>,
    pub(super) driver: fn(Topology) -> TestDriver,
    pub(super) adjust: Adjustment,
    pub(super) adjust_shape: fn(&mut Vec<String>),
    pub(super) survives_crashes: bool,
    pub(super) compares_drops: bool,
    pub(super) compares_cached: bool,
}

impl Case {
    pub fn new(name: &str, build: impl Fn(&Builder) + 'static) -> Case {
        Case {
            name: name.to_owned(),
            build: Box::new(build),
            driver: TestDriver::new,
            adjust: Box::new(|_| {}),
            adjust_shape: |_| {},
            survives_crashes: true,
            compares_drops: true,
            compares_cached: true,
        }
    }

    /// Creates the driver, for example with a handler of bad records.
    pub fn driver(self, driver: fn(Topology) -> TestDriver) -> Case {
        Case { driver, ..self }
    }

    /// Removes what cannot be equal from the records of each step.
    pub fn adjust(self, adjust: impl Fn(&mut Vec<Line>) + 'static) -> Case {
        Case { adjust: Box::new(adjust), ..self }
    }

    /// As `adjust`, for the lines that describe subtopologies, topics and stores.
    pub fn adjust_shape(self, adjust_shape: fn(&mut Vec<String>)) -> Case {
        Case { adjust_shape, ..self }
    }

    /// For a topology whose results a restart changes, as it does in Java.
    pub fn without_crashes(self) -> Case {
        Case { survives_crashes: false, ..self }
    }

    /// Does not compare the null, late and skipped records with Java's `dropped-records-total`.
    pub fn without_drop_counts(self) -> Case {
        Case { compares_drops: false, ..self }
    }

    /// Compares only the results without a cache.
    pub fn without_cache(self) -> Case {
        Case { compares_cached: false, ..self }
    }

    pub(super) fn topology(&self) -> Topology {
        let app = Builder::new();
        (self.build)(&app);
        app.build().unwrap_or_else(|error| panic!("topology {}: {error}", self.name))
    }
}
