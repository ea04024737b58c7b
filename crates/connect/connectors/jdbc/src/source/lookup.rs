//! Finds the tracked columns in a result, and checks their types.

use klamm_connect_api::Failure;
use klamm_time::Zone;

use super::values::{Column, Digits, Kind, TimeBase};

pub fn find_all(columns: &[Column], names: &[String]) -> Result<Vec<usize>, Failure> {
    names.iter().map(|name| find(columns, name)).collect()
}

/// The case of the name matters only if several columns differ by nothing else.
fn find(columns: &[Column], name: &str) -> Result<usize, Failure> {
    if let Some(index) = columns.iter().position(|column| column.name == name) {
        return Ok(index);
    }
    let similar: Vec<usize> =
        (0..columns.len()).filter(|index| columns[*index].name.eq_ignore_ascii_case(name)).collect();
    if let [index] = similar[..] {
        return Ok(index);
    }
    let names: Vec<&str> = columns.iter().map(|column| column.name.as_str()).collect();
    let remedy = match name.contains('.') {
        true => "select the column, and name it as the result does, without the table or its alias",
        false => "name another column, or select other tables",
    };
    Err(Failure::fatal(format!("it has no column {name}, only {:.300}; {remedy}", names.join(", "))))
}

/// Without a name, the incrementing column is the first that the database fills itself.
pub fn find_id(columns: &[Column], names: &[String]) -> Result<usize, Failure> {
    let index = match names {
        [] => columns.iter().position(|column| column.is_auto_increment).ok_or_else(|| {
            Failure::fatal(
                "it has no serial, identity or AUTO_INCREMENT column; set incrementing.column.name",
            )
        })?,
        [name] => find(columns, name)?,
        _ => return Err(Failure::fatal("it can have only one incrementing column")),
    };
    let Column { name, kind, .. } = &columns[index];
    match kind {
        Kind::Int8 | Kind::Int16 | Kind::Int32 | Kind::Int64 => Ok(index),
        Kind::Decimal(0) | Kind::Numeric(None | Some(Digits { scale: 0, .. })) => Ok(index),
        _ => Err(Failure::fatal(format!(
            "the incrementing column {name} is not an integer; name another one, or use mode=timestamp"
        ))),
    }
}

/// The clock that these timestamp columns show.
pub fn time_base(columns: &[Column], indexes: &[usize], zone: &Zone) -> Result<Option<TimeBase>, Failure> {
    let mut bases = Vec::new();
    for index in indexes {
        let Column { name, kind, .. } = &columns[*index];
        let Kind::Timestamp(base) = kind else {
            return Err(Failure::fatal(format!(
                "the column {name} is not a timestamp; name one that has a date and a time"
            )));
        };
        bases.push(*base);
    }
    let is_mixed = bases.contains(&TimeBase::Utc) && bases.contains(&TimeBase::Writer);
    if is_mixed && !zone.is_utc() {
        return Err(Failure::fatal(
            "only some of its timestamp columns have a time zone; convert the others with AT TIME ZONE in a view or in query",
        ));
    }
    Ok(bases.first().copied())
}
