//! The statements of `auto.create` and `auto.evolve`.

use klamm_base::sorting;
use klamm_connect_api::Failure;

use super::catalog::Columns;
use super::config::Config;
use super::fields::{KAFKA_NAMES, Selected};
use super::format::{Format, column_type, is_local};
use super::shape::Shape;
use super::text::write_value;
use crate::connection::{quote_identifier, quote_literal};

/// The statement that gives a table all columns of the fields, unless it has them. `value` orders the columns.
pub fn change(
    table: &str,
    columns: &Columns,
    fields: &[Selected],
    value: &Shape,
    config: &Config,
) -> Result<Option<String>, Failure> {
    let missing: Vec<&Selected> =
        fields.iter().filter(|field| columns.type_of(&field.name).is_none()).collect();
    match missing.first() {
        None => Ok(None),
        Some(_) if !columns.exist() => create(table, missing, value, config).map(Some),
        Some(first) if config.evolves || first.schema.is_none() => alter(table, &missing, config).map(Some),
        Some(first) => Err(Failure::fatal(format!(
            "the table {table} has no column {:?}; add it, or set auto.evolve=true or fields.whitelist",
            first.name
        ))),
    }
}

fn create(
    table: &str,
    mut fields: Vec<&Selected>,
    value: &Shape,
    config: &Config,
) -> Result<String, Failure> {
    if !config.creates || fields.iter().any(|field| field.schema.is_none()) {
        let remedy = "create it, or set auto.create=true and use records with schemas";
        return Err(Failure::fatal(format!("the table {table} does not exist; {remedy}")));
    }
    // The order of the JDBC sinks: Kafka's coordinates, the fields of the value, and the others by name. The
    // primary key has it too.
    let mut order: Vec<String> = KAFKA_NAMES.map(str::to_owned).into();
    order.extend(value.fields().iter().flatten().filter_map(|(name, _)| config.names.stored(name)));
    let place = |field: &Selected| order.iter().position(|name| *name == *field.name).unwrap_or(order.len());
    sorting::sort_by_key(&mut fields, |field| (place(field), field.name.clone()));
    let keys: Vec<String> =
        fields.iter().filter(|it| it.is_key).map(|it| quote_identifier(&it.name)).collect();
    let mut parts =
        fields.iter().map(|field| definition(table, field, config)).collect::<Result<Vec<_>, _>>()?;
    parts.extend((!keys.is_empty()).then(|| format!("PRIMARY KEY ({})", keys.join(", "))));
    Ok(format!("CREATE TABLE IF NOT EXISTS {table} ({})", parts.join(", ")))
}

fn alter(table: &str, missing: &[&Selected], config: &Config) -> Result<String, Failure> {
    let addition = |field: &&Selected| {
        if field.schema.as_ref().is_some_and(|it| it.default.is_none() && (field.is_key || !it.is_optional)) {
            let name = &field.name;
            let cause = "because the field is required and has no default; add it yourself";
            return Err(Failure::fatal(format!("the column {name:?} cannot be added to {table}, {cause}")));
        }
        Ok(format!("ADD COLUMN IF NOT EXISTS {}", definition(table, field, config)?))
    };
    let additions = missing.iter().map(addition).collect::<Result<Vec<_>, _>>()?;
    Ok(format!("ALTER TABLE {table} {}", additions.join(", ")))
}

fn definition(table: &str, field: &Selected, config: &Config) -> Result<String, Failure> {
    let name = quote_identifier(&field.name);
    let Some(schema) = &field.schema else {
        return Err(Failure::bad_record(format!(
            "the table {table} has no column {name}; add it, or set fields.whitelist"
        )));
    };
    let column_type = column_type(schema, config.has_debezium_types);
    let Some(default) = &schema.default else {
        let constraint = if schema.is_optional && !field.is_key { "" } else { " NOT NULL" };
        return Ok(format!("{name} {column_type}{constraint}"));
    };
    let mut text = String::new();
    let local = config.zone.as_ref().filter(|_| is_local(&column_type)).map(|zone| zone.local(default));
    let written =
        write_value(&mut text, local.as_ref().unwrap_or(default), Format::new(Some(schema), &column_type));
    written.map_err(|unfit| Failure::bad_record(format!("the default of the field {name}: {}", unfit.0)))?;
    let is_number = default.as_str().is_none() && text.parse().is_ok_and(f64::is_finite);
    Ok(format!("{name} {column_type} DEFAULT {}", if is_number { text } else { quote_literal(&text) }))
}
