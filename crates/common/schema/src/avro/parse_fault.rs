//! Why an Avro schema is invalid.

use std::fmt;

use crate::document::Document;
use crate::fault::SchemaFault;

/// Maximum length of a namespace. Every name in it has a copy.
pub(super) const NAMESPACE_BYTES_MAX: usize = 1000;

/// The texts are names, or excerpts of JSON.
pub(super) enum ParseFault {
    Json(SchemaFault),
    NotAType(String),
    MissingAttribute {
        key: &'static str,
        object: String,
    },
    WrongAttribute {
        key: &'static str,
        demand: &'static str,
        found: String,
    },
    EmptyName {
        object: String,
    },
    InvalidName(String),
    LongNamespace(String),
    PrimitiveName(String),
    Undefined(String),
    Redefined(String),
    /// A symbol or a field occurs twice.
    Repeated {
        what: &'static str,
        name: String,
    },
    RepeatedBranch(String),
    NestedUnion,
    UnknownDefaultSymbol(String),
    InvalidDefault {
        field: String,
        default: String,
        cause: SchemaFault,
    },
    /// The fault is in a field or in a named type.
    Within {
        what: String,
        name: String,
        cause: Box<ParseFault>,
    },
}

impl ParseFault {
    /// `demand` completes "must", for example with "be a string".
    pub fn wrong(key: &'static str, demand: &'static str, found: &Document) -> ParseFault {
        ParseFault::WrongAttribute { key, demand, found: found.excerpt() }
    }

    pub fn within(self, what: &str, name: &str) -> ParseFault {
        ParseFault::Within { what: what.into(), name: name.into(), cause: Box::new(self) }
    }
}

impl From<ParseFault> for SchemaFault {
    fn from(fault: ParseFault) -> SchemaFault {
        SchemaFault(fault.to_string())
    }
}

impl fmt::Display for ParseFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ParseFault::Json(fault) => fault.fmt(f),
            ParseFault::NotAType(found) => {
                write!(f, "a type must be a name, an object or an array, not {found}")
            }
            ParseFault::MissingAttribute { key, object } => write!(f, "\"{key}\" is missing in {object}"),
            ParseFault::WrongAttribute { key, demand, found } => {
                write!(f, "\"{key}\" must {demand}, not {found}")
            }
            ParseFault::EmptyName { object } => write!(f, "the name is empty in {object}"),
            ParseFault::InvalidName(name) => write!(
                f,
                "'{name}' is not a valid name: use letters, digits and '_', and no digit at the beginning"
            ),
            ParseFault::LongNamespace(name) => {
                write!(f, "the namespace of '{name}' is longer than {NAMESPACE_BYTES_MAX} bytes")
            }
            ParseFault::PrimitiveName(name) => write!(f, "'{name}' is the name of a primitive type"),
            ParseFault::Undefined(name) => {
                write!(f, "the type '{name}' is defined neither in the schema nor in its references")
            }
            ParseFault::Redefined(name) => write!(f, "the type '{name}' has two different definitions"),
            ParseFault::Repeated { what, name } => write!(f, "the {what} '{name}' occurs twice"),
            ParseFault::RepeatedBranch(label) => write!(f, "a union contains '{label}' twice"),
            ParseFault::NestedUnion => f.write_str("a union must not contain another union"),
            ParseFault::UnknownDefaultSymbol(symbol) => {
                write!(f, "the default '{symbol}' is not one of the symbols")
            }
            ParseFault::InvalidDefault { field, default, cause } => {
                write!(f, "the default {default} of the field '{field}' is invalid: {cause}")
            }
            ParseFault::Within { what, name, cause } => write!(f, "{what} '{name}': {cause}"),
        }
    }
}
