//! The names of tables, the routes to them, and the settings of each.

use std::fmt;
use std::sync::Arc;

use klamm_connect_api::{Pattern, Problem, Setting, Settings};

use crate::settings::{BRANCH, ID_COLUMNS, IS_DYNAMIC, PARTITION_BY, PER_TABLE, ROUTE_FIELD, TABLES};

const NAME_BYTES_MAX: usize = 1000;

/// A name such as `shop.orders`, whose last part is the table and whose other parts are the namespace.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct TableName(Arc<str>);

impl TableName {
    /// A name can come from a record, and catalogs use its parts in paths. So these must not contain slashes.
    ///
    /// # Errors
    /// What a name must look like.
    pub fn parse(text: &str) -> Result<TableName, &'static str> {
        let has_parts = text.contains('.') && !text.split('.').any(str::is_empty);
        let is_odd = |character: char| character.is_control() || matches!(character, '/' | '\\');
        if !has_parts || text.contains(is_odd) || text.len() > NAME_BYTES_MAX {
            return Err("a table's name must be NAMESPACE.TABLE, without slashes and in at most 1000 bytes");
        }
        Ok(TableName(text.into()))
    }

    pub fn namespace(&self) -> Vec<&str> {
        self.0.rsplit_once('.').unwrap_or_default().0.split('.').collect()
    }

    pub fn table(&self) -> &str {
        self.0.rsplit('.').next().unwrap_or_default()
    }
}

impl fmt::Display for TableName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// One field of a new table's partitioning.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PartitionBy {
    pub column: String,
    /// As Iceberg's metadata has it, such as `day` or `bucket[16]`.
    pub transform: String,
}

impl PartitionBy {
    fn parse(text: &str) -> Option<PartitionBy> {
        let Some((function, arguments)) = text.split_once('(') else {
            return Some(PartitionBy { column: text.to_owned(), transform: "identity".to_owned() });
        };
        let function = function.trim().to_ascii_lowercase();
        let arguments: Vec<&str> = arguments.strip_suffix(')')?.split(',').map(str::trim).collect();
        let number = |text: &str| text.parse::<i32>().ok().filter(|number| *number > 0);
        let transform = match (function.trim_end_matches('s'), &arguments[..]) {
            (unit @ ("year" | "month" | "day" | "hour"), [_]) => unit.to_owned(),
            (name @ ("bucket" | "truncate"), [_, width]) => format!("{name}[{}]", number(width)?),
            _ => return None,
        };
        Some(PartitionBy { column: arguments[0].to_owned(), transform })
    }

    fn parse_all(text: &str) -> Option<Vec<PartitionBy>> {
        let mut is_inside = false;
        let is_separator = |character: char| {
            is_inside = (is_inside || character == '(') && character != ')';
            character == ',' && !is_inside
        };
        text.split(is_separator)
            .map(str::trim)
            .filter(|part| !part.is_empty())
            .map(PartitionBy::parse)
            .collect()
    }
}

/// The settings of one table.
pub struct TableOptions {
    pub name: TableName,
    pub branch: String,
    pub id_columns: Vec<String>,
    pub partition_by: Vec<PartitionBy>,
}

impl TableOptions {
    /// The settings must have passed [`Routes::new`].
    pub fn new(name: TableName, settings: &Settings) -> TableOptions {
        let get = |end: &str, default: &Setting| {
            let own = settings.properties().get(&format!("{}{name}.{end}", PER_TABLE.name));
            own.map_or(settings.text(default), |value| value.trim())
        };
        let columns = get("id-columns", &ID_COLUMNS).split(',').map(str::trim);
        let branch = get("commit-branch", &BRANCH);
        TableOptions {
            branch: if branch.is_empty() { "main" } else { branch }.to_owned(),
            id_columns: columns.filter(|column| !column.is_empty()).map(str::to_owned).collect(),
            partition_by: PartitionBy::parse_all(get("partition-by", &PARTITION_BY)).unwrap_or_default(),
            name,
        }
    }
}

/// Which tables get a record. `field` is the path of the route field.
pub enum Routes {
    All(Vec<TableName>),
    Matching { field: Vec<String>, tables: Vec<(TableName, Pattern)> },
    Named { field: Vec<String> },
}

impl Routes {
    /// # Errors
    /// The settings of the tables are invalid, or contradict each other.
    pub fn new(settings: &Settings) -> Result<Routes, Problem> {
        let mut names = Vec::new();
        for text in settings.list(&TABLES) {
            names.push(TableName::parse(text).map_err(|reason| Problem::invalid(&TABLES, text, reason))?);
        }
        names.sort();
        names.dedup();
        let field = super::path(settings.text(&ROUTE_FIELD));
        let is_dynamic = settings.flag(&IS_DYNAMIC);
        if is_dynamic != names.is_empty() {
            return Err(Problem::new(
                &TABLES,
                "set either iceberg.tables or iceberg.tables.dynamic-enabled=true",
            ));
        }
        check_table_settings(settings)?;
        match (is_dynamic, field.is_empty()) {
            (true, true) => {
                Err(Problem::new(&ROUTE_FIELD, "dynamic routing needs iceberg.tables.route-field"))
            }
            (true, false) => Ok(Routes::Named { field }),
            (false, true) => Ok(Routes::All(names)),
            (false, false) => {
                let tables = names.into_iter().map(|name| with_pattern(name, settings));
                Ok(Routes::Matching { field, tables: tables.collect::<Result<_, _>>()? })
            }
        }
    }

    /// The tables that the settings name.
    pub fn names(&self) -> Vec<TableName> {
        match self {
            Routes::All(names) => names.clone(),
            Routes::Matching { tables, .. } => tables.iter().map(|(name, _)| name.clone()).collect(),
            Routes::Named { .. } => Vec::new(),
        }
    }
}

fn with_pattern(table: TableName, settings: &Settings) -> Result<(TableName, Pattern), Problem> {
    let name = format!("{}{table}.route-regex", PER_TABLE.name);
    let message = match settings.properties().get(&name).map(|text| Pattern::new(text.trim())) {
        Some(Ok(pattern)) => return Ok((table, pattern)),
        Some(Err(failure)) => format!("{name}: {failure}"),
        None => format!("with a route field, the table {table} gets no records unless {name} is set"),
    };
    Err(Problem { name, message })
}

fn check_table_settings(settings: &Settings) -> Result<(), Problem> {
    let tables = settings.list(&TABLES);
    let has_patterns = !tables.is_empty() && !settings.text(&ROUTE_FIELD).is_empty();
    for (name, value) in settings.properties() {
        let of_table =
            name.strip_prefix(PER_TABLE.name).map(|rest| rest.rsplit_once('.').unwrap_or((rest, "")));
        let is_partitioning = name == PARTITION_BY.name || matches!(of_table, Some((_, "partition-by")));
        let reason = match of_table {
            _ if is_partitioning && PartitionBy::parse_all(value).is_none() => {
                "each entry must be COLUMN, year(COLUMN), month(COLUMN), day(COLUMN), hour(COLUMN), bucket(COLUMN,N) or \
                 truncate(COLUMN,N)"
            }
            Some((table, _)) if !tables.is_empty() && !tables.contains(&table) => {
                "iceberg.tables lacks this table"
            }
            Some((_, "route-regex")) if !has_patterns => {
                "it needs iceberg.tables and iceberg.tables.route-field"
            }
            None | Some((_, "route-regex" | "partition-by" | "id-columns" | "commit-branch")) => continue,
            Some(_) => "a table has the settings route-regex, partition-by, id-columns and commit-branch",
        };
        return Err(Problem { name: name.clone(), message: format!("{name} cannot be used: {reason}") });
    }
    Ok(())
}
