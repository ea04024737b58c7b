//! Fields of keys and values, and headers, that are shown as columns.

use klamm_operations::{Fault, Result};

use super::terms::Target;

const COLUMNS_MAX: usize = 256;

#[derive(Debug, Default)]
pub struct Columns(pub(super) Vec<(String, Target)>);

impl Columns {
    /// Reads a list such as `key, value.total, header.source`. A name without such a start is a field of the value.
    ///
    /// # Errors
    /// The list is too long, or names no header after `header`.
    pub fn parse(list: &str) -> Result<Columns> {
        let column =
            |name: &str| match Target::named(name).or_else(|| Target::named(&format!("value.{name}"))) {
                Some(Target::Header(None)) | None => {
                    Err(Fault::invalid("a column needs the name of its header, as in header.source"))
                }
                Some(target) => Ok((name.to_owned(), target)),
            };
        let names = list.split([',', ';']).map(str::trim).filter(|name| !name.is_empty());
        match names.map(column).collect::<Result<Vec<_>>>()? {
            columns if columns.len() > COLUMNS_MAX => {
                Err(Fault::invalid(format!("there are more than {COLUMNS_MAX} columns")))
            }
            columns => Ok(Columns(columns)),
        }
    }

    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.0.iter().map(|(name, _)| name.as_str())
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}
