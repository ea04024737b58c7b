//! What only new schemas must fulfil: names consist of letters, digits and underscores, and defaults match their types.

use super::binary::budget_for;
use super::from_json::{Encoder, Source};
use super::parse_fault::ParseFault;
use super::types::{Field, Kind, Type, Types};
use crate::budget::Budget;
use crate::fault::SchemaFault;

/// `own` are the types that no dependency defines.
pub(super) fn check_names(own: &[Type]) -> Result<(), SchemaFault> {
    each(own, |this| {
        if let Some(naming) = &this.naming {
            naming.name.0.split('.').try_for_each(check_name)?;
            naming.aliases.iter().try_for_each(|alias| check_name(alias.simple()))?;
        }
        match &this.kind {
            Kind::Enum(of) => of.symbols.iter().try_for_each(|symbol| check_name(symbol)),
            Kind::Record(record) => record.fields.iter().try_for_each(|field| check_name(&field.name)),
            _ => Ok(()),
        }
    })
}

pub(super) fn check_defaults(types: &Types, own: &[Type], text_bytes: usize) -> Result<(), SchemaFault> {
    let mut budget = budget_for(text_bytes / 16);
    each(own, |this| match &this.kind {
        Kind::Record(record) => {
            record.fields.iter().try_for_each(|field| check_default(types, field, &mut budget))
        }
        _ => Ok(()),
    })
}

fn each(own: &[Type], mut check: impl FnMut(&Type) -> Result<(), ParseFault>) -> Result<(), SchemaFault> {
    own.iter().try_for_each(|this| {
        check(this).map_err(|cause| cause.within(this.kind.keyword(), this.label()).into())
    })
}

fn check_name(name: &str) -> Result<(), ParseFault> {
    if name.starts_with(|first: char| first.is_alphabetic() || first == '_')
        && name.chars().all(|character| character.is_alphanumeric() || character == '_')
    {
        return Ok(());
    }
    Err(ParseFault::InvalidName(name.into()))
}

fn check_default(types: &Types, field: &Field, budget: &mut Budget) -> Result<(), ParseFault> {
    let Some(default) = &field.default else { return Ok(()) };
    let mut encoder = Encoder { types, budget, out: &mut Vec::new(), source: Source::Declaration };
    encoder.value(field.type_id, default).map_err(|fault| ParseFault::InvalidDefault {
        field: field.name.clone(),
        default: default.excerpt(),
        cause: fault.into(),
    })
}
