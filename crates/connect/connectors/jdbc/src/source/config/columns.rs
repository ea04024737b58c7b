//! Which columns of a table show that a row is new.

use klamm_connect_api::{Failure, Pattern, Problem, Setting, Settings};

use super::select_list::name_in_result;

/// One kind of tracked columns: the same for all tables, or by regular expressions for the tables.
pub struct ColumnChoice {
    for_all: Vec<String>,
    by_table: Vec<(Pattern, Vec<String>)>,
    mapping_name: &'static str,
}

impl ColumnChoice {
    pub fn new(
        settings: &Settings,
        names: &Setting,
        mapping: &Setting,
        query: Option<&str>,
    ) -> Result<ColumnChoice, Problem> {
        let in_result = |name: String| query.and_then(|query| name_in_result(query, &name)).unwrap_or(name);
        let for_all = Vec::from_iter(names_in(settings.text(names)).into_iter().map(in_result));
        let mut by_table = Vec::new();
        for entry in entries(settings.text(mapping)) {
            let invalid = |reason: &str| Problem::invalid(mapping, entry, reason);
            let (tables, columns) = entry.rsplit_once(':').unwrap_or((entry, ""));
            let columns = names_in(&columns.trim().trim_matches(['[', ']']).replace('|', ","));
            if columns.is_empty() {
                return Err(invalid("expected regex:column or regex:[column|column]"));
            }
            let pattern = Pattern::new(tables.trim()).map_err(|failure| invalid(&failure.message))?;
            by_table.push((pattern, columns));
        }
        if !for_all.is_empty() && !by_table.is_empty() {
            return Err(Problem::new(
                mapping,
                format!("Set only one of {} and {}", names.name, mapping.name),
            ));
        }
        Ok(ColumnChoice { for_all, by_table, mapping_name: mapping.name })
    }

    pub fn is_empty(&self) -> bool {
        self.for_all.is_empty() && self.by_table.is_empty()
    }

    /// The columns of the table that has these spellings.
    pub fn of(&self, spellings: &[String]) -> Result<&[String], Failure> {
        if self.by_table.is_empty() {
            return Ok(&self.for_all);
        }
        let mut found = Vec::new();
        for (pattern, columns) in &self.by_table {
            if matches_any(pattern, spellings)? {
                found.push(columns.as_slice());
            }
        }
        match found[..] {
            [columns] => Ok(columns),
            _ => Err(Failure::fatal(format!(
                "exactly one entry of {} must match it, but {} do",
                self.mapping_name,
                found.len()
            ))),
        }
    }
}

pub fn matches_any(pattern: &Pattern, spellings: &[String]) -> Result<bool, Failure> {
    for spelling in spellings {
        if pattern.matches(spelling)? {
            return Ok(true);
        }
    }
    Ok(false)
}

fn names_in(list: &str) -> Vec<String> {
    list.split(',').map(str::trim).filter(|name| !name.is_empty()).map(str::to_owned).collect()
}

/// Splits at the commas outside brackets and braces.
fn entries(list: &str) -> impl Iterator<Item = &str> {
    let mut depth = 0;
    let is_separator = move |character: char| {
        match character {
            '[' | '{' => depth += 1,
            ']' | '}' => depth -= 1,
            _ => {}
        }
        character == ',' && depth == 0
    };
    list.split(is_separator).map(str::trim).filter(|entry| !entry.is_empty())
}
