//! The partition of a row.

use std::sync::Arc;

use iceberg::spec::{
    Datum, Literal, PartitionSpec, PartitionSpecRef, PrimitiveLiteral, PrimitiveType, Schema, Struct,
    Transform,
};
use iceberg::transform::{BoxedTransformFunction, create_transform_function};
use klamm_base::calendar::date_of_days;
use klamm_base::text::Quoted;
use klamm_connect_api::Failure;

use super::cell::{self, Cell};
use crate::options::PartitionBy;

/// The name that Java gives a partition field, as far as Avro allows it.
pub fn field_name(field: &PartitionBy) -> String {
    let stem = field.column.replace(|character: char| !character.is_ascii_alphanumeric(), "_");
    match field.transform.split('[').next().unwrap_or_default() {
        "identity" => stem,
        "truncate" => format!("{stem}_trunc"),
        function => format!("{stem}_{function}"),
    }
}

/// The partitioning of a new table.
///
/// # Errors
/// A fatal failure if a column is missing, or a transform does not apply to its type.
pub fn new_spec(schema: &Schema, fields: &[PartitionBy]) -> Result<PartitionSpec, Failure> {
    let refused = |error: iceberg::Error| {
        Failure::fatal(format!("the new table cannot be partitioned: {}", error.message()))
            .remedy("change partition-by, or turn a number into a time with the transform TimestampConverter")
    };
    let mut builder = PartitionSpec::builder(Arc::new(schema.clone()));
    for field in fields {
        let transform = field.transform.parse().map_err(refused)?;
        builder =
            builder.add_partition_field(&field.column, field_name(field), transform).map_err(refused)?;
    }
    builder.build().map_err(refused)
}

struct Field {
    column: String,
    path: Vec<usize>,
    kind: PrimitiveType,
    transform: Transform,
    function: BoxedTransformFunction,
}

impl Field {
    /// `None` if the value has no partition. The library's functions for times are not used, because they panic at
    /// distant dates, and put some times before 1970 on the wrong day.
    fn apply<'a>(&self, cell: Cell<'a>) -> Option<Cell<'a>> {
        let units_per_hour = match self.kind {
            PrimitiveType::TimestampNs | PrimitiveType::TimestamptzNs => 3_600_000_000_000,
            _ => 3_600_000_000,
        };
        let days = |time: i64| {
            if self.kind == PrimitiveType::Date { time } else { time.div_euclid(24 * units_per_hour) }
        };
        let number = match (self.transform, cell) {
            (Transform::Void, _) | (_, Cell::Null) => return Some(Cell::Null),
            (_, Cell::Unchanged) => return None,
            (Transform::Identity, _) => return Some(cell),
            (Transform::Truncate(width), _) => return self.truncate(cell, width),
            (Transform::Hour, Cell::Integer(time)) => time.div_euclid(units_per_hour),
            (Transform::Day, Cell::Integer(time)) => days(time),
            (Transform::Month, Cell::Integer(time)) => {
                let (year, month, _) = date_of_days(days(time));
                (year - 1970) * 12 + month - 1
            }
            (Transform::Year, Cell::Integer(time)) => date_of_days(days(time)).0 - 1970,
            _ => match self.function.transform_literal(&datum(cell, &self.kind)?).ok()??.literal() {
                PrimitiveLiteral::Int(bucket) => (*bucket).into(),
                _ => return None,
            },
        };
        Some(Cell::Integer(i32::try_from(number).ok()?.into()))
    }

    fn truncate<'a>(&self, cell: Cell<'a>, width: u32) -> Option<Cell<'a>> {
        Some(match cell {
            Cell::Integer(number) => {
                let lower = number.checked_sub(number.checked_rem_euclid(width.into())?)?;
                (self.kind != PrimitiveType::Int || i32::try_from(lower).is_ok())
                    .then_some(Cell::Integer(lower))?
            }
            Cell::Decimal(number) => Cell::Decimal(number - number.checked_rem_euclid(width.into())?),
            Cell::Bytes(bytes) if self.kind == PrimitiveType::String => {
                let end = str::from_utf8(bytes).ok()?.char_indices().nth(width as usize);
                Cell::Bytes(&bytes[..end.map_or(bytes.len(), |(at, _)| at)])
            }
            Cell::Bytes(bytes) => Cell::Bytes(&bytes[..bytes.len().min(width as usize)]),
            _ => return None,
        })
    }
}

/// `None` for null.
fn datum(cell: Cell<'_>, kind: &PrimitiveType) -> Option<Datum> {
    let from = |bytes: &[u8]| Datum::try_from_bytes(bytes, kind.clone()).ok();
    match (cell, kind) {
        (Cell::Integer(number), PrimitiveType::Boolean) => from(&[number as u8]),
        (Cell::Integer(number), PrimitiveType::Int | PrimitiveType::Date) => {
            from(&(number as i32).to_le_bytes())
        }
        (Cell::Integer(number), _) => from(&number.to_le_bytes()),
        (Cell::Float(number), PrimitiveType::Float) => from(&(number as f32).to_le_bytes()),
        (Cell::Float(number), _) => from(&number.to_le_bytes()),
        (Cell::Decimal(number), _) => from(&number.to_be_bytes()),
        (Cell::Bytes(bytes), _) => from(bytes),
        (Cell::Null | Cell::Group(_) | Cell::Unchanged, _) => None,
    }
}

/// Applies a table's partition spec to rows.
pub struct Partitioner {
    pub spec: PartitionSpecRef,
    fields: Vec<Field>,
    results: Vec<PrimitiveType>,
}

impl Partitioner {
    /// # Errors
    /// A fatal failure if the spec has a field that the sink cannot write.
    pub fn new(spec: PartitionSpecRef, schema: &Schema) -> Result<Partitioner, Failure> {
        let mut partitioner = Partitioner { spec: spec.clone(), fields: Vec::new(), results: Vec::new() };
        for field in spec.fields() {
            let prepare = || {
                let source = schema.field_by_id(field.source_id)?;
                let result =
                    field.transform.result_type(&source.field_type).ok()?.as_primitive_type()?.clone();
                let prepared = Field {
                    column: schema.name_by_field_id(source.id)?.to_owned(),
                    path: cell::path_of(schema.as_struct().fields(), source.id)?,
                    kind: source.field_type.as_primitive_type()?.clone(),
                    transform: field.transform,
                    function: create_transform_function(&field.transform).ok()?,
                };
                // The library writes a UUID into manifests in another form than the specification's.
                (result != PrimitiveType::Uuid).then_some((prepared, result))
            };
            let Some((prepared, result)) = prepare() else {
                return Err(Failure::fatal(format!(
                    "Klamm cannot write the partition field {} with the transform {}; for a UUID, use bucket",
                    Quoted(&field.name),
                    field.transform
                )));
            };
            partitioner.fields.push(prepared);
            partitioner.results.push(result);
        }
        Ok(partitioner)
    }

    /// Replaces `partition` by the cells of a row's partition.
    ///
    /// # Errors
    /// A bad record if a value has none.
    #[inline]
    pub fn of_row(&self, row: &[u8], partition: &mut Vec<u8>) -> Result<(), Failure> {
        partition.clear();
        for field in &self.fields {
            let Some(cell) = field.apply(cell::at(row, &field.path)) else {
                let Field { column, transform, .. } = field;
                let message =
                    format!("the value of the column {} has no partition by {transform}", Quoted(column));
                return Err(Failure::bad_record(message));
            };
            cell.write(partition);
        }
        Ok(())
    }

    /// The result of [`Partitioner::of_row`] as manifests have it.
    pub fn values(&self, mut partition: &[u8]) -> Struct {
        self.results.iter().map(|kind| datum(Cell::read(&mut partition), kind).map(Literal::from)).collect()
    }
}
