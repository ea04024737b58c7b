//! The definition of one setting (Kafka: `ConfigKey`).

/// The type of a setting.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    Boolean,
    String,
    Short,
    Int,
    Long,
    Double,
    /// Texts between commas.
    List,
    Class,
    /// A text that is never shown.
    Password,
    /// All settings whose names begin with the setting's name.
    Prefix,
}

impl Kind {
    /// The name in Java's `ConfigDef.Type`.
    pub fn name(self) -> &'static str {
        match self {
            Kind::Boolean => "BOOLEAN",
            Kind::String | Kind::Prefix => "STRING",
            Kind::Short => "SHORT",
            Kind::Int => "INT",
            Kind::Long => "LONG",
            Kind::Double => "DOUBLE",
            Kind::List => "LIST",
            Kind::Class => "CLASS",
            Kind::Password => "PASSWORD",
        }
    }
}

/// How prominently a user interface shows a setting.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Importance {
    High,
    Medium,
    Low,
}

/// What a value must be, besides its type.
#[derive(Clone, Copy, Debug)]
pub enum Rule {
    Any,
    NotEmpty,
    /// Minimum and maximum.
    Range(i64, i64),
    OneOf(&'static [&'static str]),
    OneOfAnyCase(&'static [&'static str]),
    /// A regular expression; in a list, each entry.
    Pattern,
    /// A function that returns why a value is invalid.
    Custom(fn(&str) -> Option<String>),
}

/// How far a plug-in supports a setting of the Java plug-in that it replaces.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Support {
    Full,
    /// The setting cannot change the output. It is accepted, and this reason is logged.
    NoEffect(&'static str),
    /// Only these values are supported, in upper or lower case. The default is checked too.
    Only(&'static [&'static str]),
    /// Only the default is supported.
    DefaultOnly,
}

/// A setting of a plug-in. Define it as a constant, list it in the plug-in's table, and read it with [`Settings`](super::Settings).
#[derive(Clone, Copy, Debug)]
pub struct Setting {
    pub name: &'static str,
    pub kind: Kind,
    pub default: Option<&'static str>,
    pub is_required: bool,
    pub doc: &'static str,
    pub importance: Importance,
    pub rule: Rule,
    pub support: Support,
    /// The connector sets it for its tasks; it is not listed.
    pub is_internal: bool,
}

impl Setting {
    /// An optional setting without a default.
    pub const fn new(name: &'static str, kind: Kind) -> Setting {
        Setting {
            name,
            kind,
            default: None,
            is_required: false,
            doc: "",
            importance: Importance::Medium,
            rule: Rule::Any,
            support: Support::Full,
            is_internal: false,
        }
    }

    pub const fn string(name: &'static str) -> Setting {
        Setting::new(name, Kind::String)
    }

    pub const fn password(name: &'static str) -> Setting {
        Setting::new(name, Kind::Password)
    }

    pub const fn list(name: &'static str) -> Setting {
        Setting::new(name, Kind::List)
    }

    pub const fn int(name: &'static str) -> Setting {
        Setting::new(name, Kind::Int)
    }

    pub const fn long(name: &'static str) -> Setting {
        Setting::new(name, Kind::Long)
    }

    pub const fn boolean(name: &'static str, default: bool) -> Setting {
        Setting::new(name, Kind::Boolean).default(if default { "true" } else { "false" })
    }

    /// All settings whose names begin with `prefix`, unless the table has a row with the whole name or a longer prefix.
    pub const fn prefix(prefix: &'static str) -> Setting {
        Setting::new(prefix, Kind::Prefix)
    }

    pub const fn default(self, default: &'static str) -> Setting {
        Setting { default: Some(default), ..self }
    }

    pub const fn required(self) -> Setting {
        Setting { is_required: true, importance: Importance::High, ..self }
    }

    pub const fn doc(self, doc: &'static str) -> Setting {
        Setting { doc, ..self }
    }

    pub const fn importance(self, importance: Importance) -> Setting {
        Setting { importance, ..self }
    }

    pub const fn rule(self, rule: Rule) -> Setting {
        Setting { rule, ..self }
    }

    pub const fn at_least(self, minimum: i64) -> Setting {
        self.rule(Rule::Range(minimum, i64::MAX))
    }

    /// See [`Support::NoEffect`].
    pub const fn no_effect(self, reason: &'static str) -> Setting {
        Setting { support: Support::NoEffect(reason), importance: Importance::Low, ..self }
    }

    /// See [`Support::Only`].
    pub const fn supports(self, values: &'static [&'static str]) -> Setting {
        Setting { support: Support::Only(values), ..self }
    }

    /// See [`Support::DefaultOnly`].
    pub const fn unsupported(self) -> Setting {
        Setting { support: Support::DefaultOnly, importance: Importance::Low, ..self }
    }

    /// See [`Setting::is_internal`].
    pub const fn internal(self) -> Setting {
        Setting { is_internal: true, ..self }
    }

    /// The row of a table that defines the property `name`. Of several, the longest name counts.
    pub fn find<'a>(table: &'a [Setting], name: &str) -> Option<&'a Setting> {
        let defines =
            |row: &&Setting| row.name == name || (row.kind == Kind::Prefix && name.starts_with(row.name));
        table.iter().filter(defines).max_by_key(|row| row.name.len())
    }
}
