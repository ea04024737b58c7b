//! Replaces small files, and files with many deleted rows, by new ones.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::rc::Rc;
use std::sync::Arc;

use iceberg::metadata_columns::{
    RESERVED_COL_NAME_LAST_UPDATED_SEQUENCE_NUMBER, RESERVED_COL_NAME_ROW_ID,
    RESERVED_FIELD_ID_LAST_UPDATED_SEQUENCE_NUMBER, RESERVED_FIELD_ID_ROW_ID,
};
use iceberg::spec::{FormatVersion, NestedField, PrimitiveType, SchemaRef};
use klamm_connect_api::{Failure, FailureKind};

use super::plan::{self, Group};
use crate::rows::cell::{self, Cell};
use crate::table::{Change, Deleted, Live, LiveFile, NewFile, Outcome, Output, Retries, Table};

/// A group, and the files that have its rows.
struct Rewritten {
    inputs: Group,
    outputs: Vec<Rc<NewFile>>,
}

/// Does one step, and returns whether there was anything to do. It also removes needless delete files.
///
/// # Errors
/// The store or the catalog has failed.
pub async fn files(table: &mut Table, unreadable: &mut HashSet<String>) -> Result<bool, Failure> {
    let base = table.latest().await?;
    let groups = plan::groups(&base, table.files.target_bytes, unreadable);
    if groups.is_empty() && base.needless_deletes().is_empty() {
        return Ok(false);
    }
    let mut done = Vec::new();
    for inputs in groups {
        table.renew().await?;
        match write(table, &base, &inputs, unreadable).await {
            Ok(outputs) => done.push(Rewritten { inputs, outputs }),
            Err(failure) => {
                table.storage.discard(done.iter().flat_map(|it| &it.outputs).map(|file| file.path())).await;
                return Err(failure);
            }
        }
    }
    table.reload().await?;
    let mut retries = Retries::default();
    let mut may_be_committed = false;
    loop {
        let live = table.latest().await?;
        let by_path: HashMap<&str, &Rc<LiveFile>> =
            live.data.iter().map(|file| (&*file.path, file)).collect();
        // The new files would bring back the rows that were deleted meanwhile.
        let is_unchanged = |input: &Rc<LiveFile>| {
            by_path.contains_key(&*input.path) && ids(&base, input) == ids(&live, input)
        };
        let abandoned: Vec<Rewritten> =
            done.extract_if(.., |it| !it.inputs.iter().all(is_unchanged)).collect();
        if !may_be_committed {
            table.storage.discard(abandoned.iter().flat_map(|it| &it.outputs).map(|file| file.path())).await;
        }
        let mut change = Change { keeps_rows: true, removed: live.needless_deletes(), ..Change::default() };
        for Rewritten { inputs, outputs } in &done {
            change.added.extend(outputs.iter().cloned());
            for input in inputs {
                change.removed.push(by_path[&*input.path].clone());
                change.removed.extend_from_slice(live.own_deletes(input));
            }
        }
        if change.removed.is_empty() {
            return Err(Failure::transient(
                "other writers change them meanwhile; use fewer tasks or a longer commit interval",
            ));
        }
        match table.commit(change).await? {
            Outcome::Committed => return Ok(true),
            outcome => may_be_committed |= outcome == Outcome::Unknown,
        }
        retries.pause(table).await?;
    }
}

/// What identifies the deletes of a data file.
fn ids(live: &Live, data: &LiveFile) -> BTreeSet<(String, Option<u64>)> {
    live.deletes(data).iter().map(|file| file.id()).map(|(path, offset)| (path.to_owned(), offset)).collect()
}

/// In format version 3, a rewritten row keeps its id and the number of its last change, in two further columns.
fn output_schema(table: &Table) -> Result<SchemaRef, Failure> {
    let schema = table.metadata.current_schema().clone();
    if table.metadata.format_version() != FormatVersion::V3 {
        return Ok(schema);
    }
    let lineage = [
        (RESERVED_FIELD_ID_ROW_ID, RESERVED_COL_NAME_ROW_ID),
        (RESERVED_FIELD_ID_LAST_UPDATED_SEQUENCE_NUMBER, RESERVED_COL_NAME_LAST_UPDATED_SEQUENCE_NUMBER),
    ];
    let fields =
        lineage.map(|(id, name)| Arc::new(NestedField::optional(id, name, PrimitiveType::Long.into())));
    Arc::unwrap_or_clone(schema)
        .into_builder()
        .with_fields(fields)
        .build()
        .map(Arc::new)
        .map_err(Failure::fatal)
}

async fn write(
    table: &Table,
    live: &Live,
    inputs: &Group,
    unreadable: &mut HashSet<String>,
) -> Result<Vec<Rc<NewFile>>, Failure> {
    let schema = output_schema(table)?;
    let mut output = Output::new(table, schema.clone(), inputs[0].spec_id, inputs[0].partition.clone());
    for input in inputs {
        let mut note = |failure: &Failure| {
            unreadable.extend((failure.kind == FailureKind::Fatal).then(|| input.path.clone()));
        };
        copy(table, live, input, &schema, &mut output, &mut note).await?;
    }
    output.finish().await
}

/// `note` gets a failure to read the input.
async fn copy(
    table: &Table,
    live: &Live,
    input: &LiveFile,
    schema: &SchemaRef,
    output: &mut Output<'_>,
    mut note: impl FnMut(&Failure),
) -> Result<(), Failure> {
    let fields = schema.as_struct().fields();
    let has_lineage = schema.field_by_id(RESERVED_FIELD_ID_ROW_ID).is_some();
    let mut deleted =
        Deleted::load(table, input, &live.deletes(input), fields).await.inspect_err(&mut note)?;
    let mut reader = table.read(input, fields, None).await.inspect_err(&mut note)?;
    let mut completed = Vec::new();
    let mut rows = 0;
    while let Some((position, row)) = reader.next().await.inspect_err(&mut note)? {
        rows += 1;
        match input.first_row_id.filter(|_| has_lineage) {
            _ if deleted.contains(position, row) => {}
            Some(first_row_id) => {
                inherit(row, fields.len(), [first_row_id + position as i64, input.sequence], &mut completed);
                output.write(&completed).await?;
            }
            None => output.write(row).await?,
        }
    }
    if rows != input.rows {
        let message = format!("{} has {rows} rows, but its manifest says {}", input.path, input.rows);
        return Err(Failure::fatal(message)).inspect_err(note);
    }
    Ok(())
}

/// Copies a row, and gives its last two columns these values where they are null.
fn inherit(row: &[u8], columns: usize, inherited: [i64; 2], out: &mut Vec<u8>) {
    out.clear();
    Cell::Group(columns).write(out);
    for (position, value) in cell::values(row).enumerate() {
        match (position + 2).checked_sub(columns) {
            Some(last) if Cell::first(value) == Cell::Null => Cell::Integer(inherited[last]).write(out),
            _ => out.extend_from_slice(value),
        }
    }
}
