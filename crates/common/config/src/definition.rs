//! One row of a table: the definition of a property. Kafka: `ConfigDef.ConfigKey`.
//!
//! The builders are `const`, so that a row is one readable line:
//! `int("num.partitions", 1).at_least(1).works("...")`.

use klamm_java::JavaDouble;

/// One property of one kind of resource.
#[derive(Clone, Copy, Debug)]
pub struct Definition {
    pub name: &'static str,
    pub kind: Kind,
    pub default: Default,
    pub bounds: Bounds,
    /// Where a broker property can be changed at run time; properties of other resources always can.
    pub dynamic: Dynamic,
    /// Left out of descriptions unless set.
    pub internal: bool,
    pub status: Status,
    /// Description in one line, written for Klamm; DescribeConfigs returns it.
    pub doc: &'static str,
    /// The broker properties that are the default of a topic or group property, strongest first.
    pub synonyms: &'static [Synonym],
}

/// Kafka: `ConfigDef.Type`; the discriminants are those of DescribeConfigs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(i8)]
pub enum Kind {
    Boolean = 1,
    String = 2,
    Int = 3,
    Short = 4,
    Long = 5,
    Double = 6,
    List = 7,
    Class = 8,
    Password = 9,
}

impl Kind {
    /// Kafka's name of the type, as in its messages.
    pub fn java_name(self) -> &'static str {
        match self {
            Kind::Boolean => "BOOLEAN",
            Kind::String => "STRING",
            Kind::Int => "INT",
            Kind::Short => "SHORT",
            Kind::Long => "LONG",
            Kind::Double => "DOUBLE",
            Kind::List => "LIST",
            Kind::Class => "CLASS",
            Kind::Password => "PASSWORD",
        }
    }
}

/// The value of a property that is not set.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Default {
    /// No value: described as null.
    Null,
    /// The property must be set.
    Required,
    Boolean(bool),
    /// Default of an int, short or long.
    Number(i64),
    Double(f64),
    /// Default of a string, class or list (comma-separated).
    Text(&'static str),
}

/// What a parsed value must satisfy. Kafka: `ConfigDef.Validator`.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Bounds {
    Any,
    /// Inclusive; `max` is infinite when only the lower end is bound.
    Range {
        min: f64,
        max: f64,
    },
    /// -1 or 1..=9.
    GzipLevel,
    OneOf(&'static [&'static str]),
    OneOfIgnoringCase(&'static [&'static str]),
    NonEmptyText,
    /// A list: its elements are not empty and, unless `allowed` is empty, one of `allowed`. Duplicates
    /// are dropped.
    Elements {
        allowed: &'static [&'static str],
        may_be_empty: bool,
    },
    /// `id@host:port` each.
    Voters,
    /// `host:port` each.
    Servers,
    /// `*` or `partition:broker` each.
    ThrottledReplicas,
    /// `latest`, `earliest` or `by_duration:` and an ISO-8601 duration.
    OffsetReset,
}

/// Where a property can be changed while the broker runs. Kafka: `DynamicBrokerConfig` update modes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Dynamic {
    ReadOnly,
    PerBroker,
    ClusterWide,
}

/// What setting the property does in Klamm. It changes together with the code that reads the property.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Status {
    Works,
    /// Works, except for what the text says.
    Partly(&'static str),
    /// Read, checked, described; changes nothing yet.
    NoEffectYet,
    /// Any value but the default prevents the start.
    Refused(Refusal),
}

/// Why a property is refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Refusal {
    pub reason: &'static str,
    /// What to do instead, and what changes then: a sentence without its full stop.
    pub advice: &'static str,
}

/// A broker property that is the default of a topic property, with the factor from its unit to the topic's.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Synonym {
    pub name: &'static str,
    pub factor: i64,
}

/// A broker property of the same unit.
pub const fn as_is(name: &'static str) -> Synonym {
    Synonym { name, factor: 1 }
}

/// A broker property in minutes for one in milliseconds.
pub const fn minutes(name: &'static str) -> Synonym {
    Synonym { name, factor: 60_000 }
}

/// A broker property in hours for one in milliseconds.
pub const fn hours(name: &'static str) -> Synonym {
    Synonym { name, factor: 3_600_000 }
}

const ANY_ELEMENTS: Bounds = Bounds::Elements { allowed: &[], may_be_empty: true };

const fn row(name: &'static str, kind: Kind, default: Default) -> Definition {
    let bounds = if matches!(kind, Kind::List) { ANY_ELEMENTS } else { Bounds::Any };
    let dynamic = Dynamic::ReadOnly;
    let status = Status::NoEffectYet;
    Definition { name, kind, default, bounds, dynamic, internal: false, status, doc: "", synonyms: &[] }
}

pub const fn boolean(name: &'static str, default: bool) -> Definition {
    row(name, Kind::Boolean, Default::Boolean(default))
}

pub const fn int(name: &'static str, default: i32) -> Definition {
    row(name, Kind::Int, Default::Number(default as i64))
}

pub const fn short(name: &'static str, default: i16) -> Definition {
    row(name, Kind::Short, Default::Number(default as i64))
}

pub const fn long(name: &'static str, default: i64) -> Definition {
    row(name, Kind::Long, Default::Number(default))
}

pub const fn double(name: &'static str, default: f64) -> Definition {
    row(name, Kind::Double, Default::Double(default))
}

pub const fn string(name: &'static str, default: &'static str) -> Definition {
    row(name, Kind::String, Default::Text(default))
}

pub const fn class(name: &'static str, default: &'static str) -> Definition {
    row(name, Kind::Class, Default::Text(default))
}

pub const fn list(name: &'static str, default: &'static str) -> Definition {
    row(name, Kind::List, Default::Text(default))
}

pub const fn null(name: &'static str, kind: Kind) -> Definition {
    row(name, kind, Default::Null)
}

pub const fn required(name: &'static str, kind: Kind) -> Definition {
    row(name, kind, Default::Required)
}

impl Definition {
    pub const fn bounds(mut self, bounds: Bounds) -> Definition {
        self.bounds = bounds;
        self
    }

    pub const fn at_least(self, min: i32) -> Definition {
        self.bounds(Bounds::Range { min: min as f64, max: f64::INFINITY })
    }

    pub const fn between(self, min: i32, max: i32) -> Definition {
        self.bounds(Bounds::Range { min: min as f64, max: max as f64 })
    }

    pub const fn one_of(self, allowed: &'static [&'static str]) -> Definition {
        self.bounds(Bounds::OneOf(allowed))
    }

    /// A list whose elements are among `allowed`.
    pub const fn elements(self, allowed: &'static [&'static str]) -> Definition {
        self.bounds(Bounds::Elements { allowed, may_be_empty: true })
    }

    /// A list with at least one element, each among `allowed` (empty: anything).
    pub const fn some_of(self, allowed: &'static [&'static str]) -> Definition {
        self.bounds(Bounds::Elements { allowed, may_be_empty: false })
    }

    pub const fn per_broker(mut self) -> Definition {
        self.dynamic = Dynamic::PerBroker;
        self
    }

    pub const fn cluster(mut self) -> Definition {
        self.dynamic = Dynamic::ClusterWide;
        self
    }

    pub const fn internal(mut self) -> Definition {
        self.internal = true;
        self
    }

    pub const fn from(mut self, synonyms: &'static [Synonym]) -> Definition {
        self.synonyms = synonyms;
        self
    }

    /// Sets the description and leaves the status.
    pub const fn doc(mut self, doc: &'static str) -> Definition {
        self.doc = doc;
        self
    }

    pub const fn works(mut self, doc: &'static str) -> Definition {
        self.status = Status::Works;
        self.doc = doc;
        self
    }

    pub const fn partly(mut self, missing: &'static str, doc: &'static str) -> Definition {
        self.status = Status::Partly(missing);
        self.doc = doc;
        self
    }

    pub const fn refused(mut self, reason: &'static str, advice: &'static str) -> Definition {
        self.status = Status::Refused(Refusal { reason, advice });
        self
    }

    /// Whether descriptions and logs hide the value.
    pub fn sensitive(&self) -> bool {
        self.kind == Kind::Password
    }

    /// The default as DescribeConfigs prints it; None = null or required.
    pub fn default_text(&self) -> Option<String> {
        match self.default {
            Default::Null | Default::Required => None,
            Default::Boolean(value) => Some(value.to_string()),
            Default::Number(value) => Some(value.to_string()),
            Default::Double(value) => Some(JavaDouble(value).to_string()),
            Default::Text(value) => Some(value.to_string()),
        }
    }
}
