//! Creates a table, or changes its schema, so that records fit.

use std::rc::Rc;

use iceberg::{TableRequirement, TableUpdate};
use klamm_connect_api::change::Operation;
use klamm_connect_api::{Failure, FailureKind, Properties, Value};

use super::event::Event;
use super::ids;
use crate::maintenance::MARK;
use crate::options::TableOptions;
use crate::rows::{Aliases, Draft, aliases, field_name, new_spec};
use crate::table::{Lake, Retries, Table};

fn rows(events: &[Event]) -> impl Iterator<Item = &Value> + Clone {
    events.iter().filter(|event| event.operation == Operation::Write).map(Event::row)
}

/// Creates the table for these events; false if none of them has a value from which a column can be made.
///
/// # Errors
/// The catalog has failed, or the settings name columns that the events lack.
pub async fn create(lake: &Rc<Lake>, options: &TableOptions, events: &[Event]) -> Result<bool, Failure> {
    let mut draft = first_draft(lake, options);
    if !draft.fit(rows(events)) {
        return Ok(false);
    }
    for field in
        options.partition_by.iter().filter(|it| matches!(&*it.transform, "year" | "month" | "day" | "hour"))
    {
        draft.read_as_time(&field.column);
    }
    let ids = if lake.options.upserts { ids::names(options, events)? } else { Vec::new() };
    let schema = draft.build(0, &ids)?;
    let spec = new_spec(&schema, &options.partition_by)?;
    // Without the second one, the catalog keeps a file with all metadata for each commit.
    let defaults =
        [("format-version", "2"), ("write.metadata.delete-after-commit.enabled", "true"), (MARK, "true")];
    let mut properties: Properties = defaults.map(|(name, value)| (name.to_owned(), value.to_owned())).into();
    properties.extend(lake.options.create_properties.clone());
    lake.catalog.create(&options.name, &schema, &spec, &properties).await?;
    tracing::info!("connector {} has created the table {}", lake.context.connector, options.name);
    Ok(true)
}

fn first_draft(lake: &Lake, options: &TableOptions) -> Draft {
    let derived = options.partition_by.iter().filter(|field| field_name(field) != field.column);
    Draft::new(None, &Aliases::new(), derived.map(field_name).collect(), lake.options.rows)
}

fn next_draft(table: &Table) -> Draft {
    let metadata = &table.metadata;
    let partition_fields = metadata.partition_specs_iter().flat_map(|spec| spec.fields());
    let reserved = partition_fields.map(|field| field.name.clone()).collect();
    Draft::new(
        Some(metadata.current_schema()),
        &aliases(metadata.properties()),
        reserved,
        table.lake.options.rows,
    )
}

/// The schema that the table needs for these events, if it is another one than its current.
pub fn draft(table: &Table, events: &[Event]) -> Option<Draft> {
    let mut draft = next_draft(table);
    draft.fit(rows(events)).then_some(draft)
}

/// Adds to the failure of a bad record why it gets no columns, if it needs some. `table` is `None` if there is none yet.
pub fn explain(
    lake: &Lake,
    options: &TableOptions,
    table: Option<&Table>,
    event: &Event,
    failure: Failure,
) -> Failure {
    let mut draft = match table {
        Some(_) if !lake.options.rows.evolves => return failure,
        Some(table) => next_draft(table),
        None => first_draft(lake, options),
    };
    draft.fit(rows(std::slice::from_ref(event)));
    match draft.refusal {
        Some(reason) => failure.remedy(format_args!("the record gets no new columns, because {reason}")),
        None => failure,
    }
}

/// Changes the schema until the events fit. Other tasks may do the same meanwhile.
///
/// # Errors
/// The catalog has failed.
pub async fn evolve(table: &mut Table, events: &[Event]) -> Result<(), Failure> {
    let mut retries = Retries::default();
    table.reload().await?;
    while let Some(draft) = draft(table, events) {
        let metadata = &table.metadata;
        let schema_id = metadata.schemas_iter().map(|schema| schema.schema_id() + 1).max().unwrap_or(0);
        let schema = draft.build(metadata.last_column_id(), &[])?.into_builder().with_schema_id(schema_id);
        let requirements = [
            TableRequirement::CurrentSchemaIdMatch { current_schema_id: metadata.current_schema_id() },
            TableRequirement::LastAssignedFieldIdMatch { last_assigned_field_id: metadata.last_column_id() },
        ];
        // The id -1 stands for the schema that the same request adds.
        let updates = [
            TableUpdate::AddSchema { schema: schema.build().map_err(Failure::fatal)? },
            TableUpdate::SetCurrentSchema { schema_id: -1 },
        ];
        match table.update(&requirements, &updates).await {
            Ok(()) => {
                tracing::info!(
                    "connector {} has changed the schema of {}",
                    table.lake.context.connector,
                    table.name
                );
                break;
            }
            Err(fault) if fault.failure.kind == FailureKind::Transient => {
                retries.pause(table).await.map_err(|_| fault.failure)?;
            }
            Err(fault) => return Err(fault.failure),
        }
    }
    Ok(())
}
