//! What the library needs in order to handle the manifests of a table whose schema has changed, or that has unusual names.

use std::collections::BTreeMap;
use std::sync::Arc;

use iceberg::spec::{
    DataFile, DataFileBuilder, Literal, NestedField, PartitionField, PartitionSpec, PrimitiveLiteral,
    PrimitiveType, SchemaRef, StructType, TableMetadata,
};
use klamm_connect_api::Failure;
use klamm_schema::avro_binary::{Input, put_bytes, put_count};
use serde_json::{Value, json};

/// A partition spec, and a schema with all its columns.
pub struct Bound {
    pub spec: PartitionSpec,
    pub schema: SchemaRef,
}

impl Bound {
    /// The schema is the current one, and has the columns again that were dropped after the spec was last used. The fields of
    /// the spec get names that Avro allows, such as `_cdc_x2Ets_day` for `_cdc.ts_day`. Readers find them by their ids.
    ///
    /// # Errors
    /// A fatal failure if the metadata lacks the spec or one of its columns.
    pub fn new(metadata: &TableMetadata, spec_id: i32) -> Result<Bound, Failure> {
        let missing =
            || Failure::fatal(format!("the partition spec {spec_id} or one of its columns is missing"));
        let mut fields = metadata.partition_spec_by_id(spec_id).ok_or_else(missing)?.fields().to_vec();
        let mut schema = metadata.current_schema().clone();
        for PartitionField { source_id, name, .. } in &mut fields {
            *name = name.char_indices().map(escape).collect();
            if schema.field_by_id(*source_id).is_none() {
                let with_column =
                    metadata.schemas_iter().filter(|schema| schema.field_by_id(*source_id).is_some());
                let last = with_column.max_by_key(|schema| schema.schema_id());
                let kind = last
                    .and_then(|schema| schema.field_by_id(*source_id))
                    .ok_or_else(missing)?
                    .field_type
                    .clone();
                let column = NestedField::optional(*source_id, format!("_dropped_column_{source_id}"), *kind);
                let builder = Arc::unwrap_or_clone(schema).into_builder().with_fields([Arc::new(column)]);
                schema = Arc::new(builder.build().map_err(Failure::fatal)?);
            }
        }
        let spec =
            serde_json::from_value(json!({"spec-id": spec_id, "fields": fields})).map_err(Failure::fatal)?;
        Ok(Bound { spec, schema })
    }

    /// A manifest with this schema and spec in its header, from which the library takes them. Values of widened columns are
    /// then widened too. The library finds partition fields by their names, so these are replaced by equal ones everywhere.
    ///
    /// `None` if the header is damaged.
    pub fn with_header(&self, manifest: &[u8]) -> Option<Vec<u8>> {
        let mut input = Input(manifest);
        let mut out = input.take(4).ok()?.to_vec();
        let mut header = BTreeMap::new();
        while let count @ 1.. = input.block().ok()? {
            for _ in 0..count {
                header.insert(input.bytes().ok()?, input.bytes().ok()?.to_vec());
            }
        }
        let mut avro: Value = serde_json::from_slice(header.get(&b"avro.schema"[..])?).ok()?;
        let stored =
            field_type(field_type(&mut avro, "data_file")?, "partition")?["fields"].as_array_mut()?;
        let mut fields = self.spec.fields().to_vec();
        for (field, stored) in fields.iter_mut().zip(stored) {
            field.name = format!("_partition_field_{}", field.field_id);
            stored.as_object_mut()?.insert("name".to_owned(), field.name.clone().into());
        }
        header.insert(b"avro.schema", avro.to_string().into());
        header.insert(b"schema", serde_json::to_vec(&self.schema).ok()?);
        header.insert(b"partition-spec", serde_json::to_vec(&fields).ok()?);
        put_count(&mut out, header.len());
        for (name, value) in header {
            put_bytes(&mut out, name);
            put_bytes(&mut out, &value);
        }
        put_count(&mut out, 0);
        out.extend_from_slice(input.0);
        Some(out)
    }
}

fn escape((at, character): (usize, char)) -> String {
    match character {
        '0'..='9' if at == 0 => format!("_{character}"),
        '_' | '0'..='9' | 'a'..='z' | 'A'..='Z' => character.to_string(),
        _ => format!("_x{:X}", u32::from(character)),
    }
}

/// The schema of a record that is a field of another one in Avro.
fn field_type<'a>(record: &'a mut Value, name: &str) -> Option<&'a mut Value> {
    let field = record.get_mut("fields")?.as_array_mut()?.iter_mut().find(|field| field["name"] == name)?;
    field.get_mut("type").filter(|kind| kind.is_object())
}

/// A file whose partition has these types. Another writer may have widened a column since the file was written.
///
/// # Errors
/// A fatal failure if the library refuses the result.
pub fn widened(file: DataFile, kinds: &StructType) -> Result<DataFile, Failure> {
    let values = file.partition().iter().zip(kinds.fields()).map(|(value, field)| {
        Some(match (value?, field.field_type.as_primitive_type()) {
            (Literal::Primitive(PrimitiveLiteral::Int(number)), Some(PrimitiveType::Long)) => {
                Literal::long(*number)
            }
            (Literal::Primitive(PrimitiveLiteral::Float(number)), Some(PrimitiveType::Double)) => {
                Literal::double(number.0)
            }
            (other, _) => other.clone(),
        })
    });
    let partition = values.collect();
    if *file.partition() == partition {
        return Ok(file);
    }
    builder_of(&file).partition(partition).build().map_err(Failure::fatal)
}

/// A builder with all properties of a file, except for the id of its partition spec. The library has no setters.
pub fn builder_of(file: &DataFile) -> DataFileBuilder {
    let mut builder = DataFileBuilder::default();
    builder
        .content(file.content_type())
        .file_path(file.file_path().to_owned())
        .file_format(file.file_format())
        .partition(file.partition().clone())
        .record_count(file.record_count())
        .file_size_in_bytes(file.file_size_in_bytes())
        .column_sizes(file.column_sizes().clone())
        .value_counts(file.value_counts().clone())
        .null_value_counts(file.null_value_counts().clone())
        .nan_value_counts(file.nan_value_counts().clone())
        .lower_bounds(file.lower_bounds().clone())
        .upper_bounds(file.upper_bounds().clone())
        .key_metadata(file.key_metadata().map(<[u8]>::to_vec))
        .split_offsets(file.split_offsets().map(<[i64]>::to_vec))
        .equality_ids(file.equality_ids())
        .first_row_id(file.first_row_id())
        .referenced_data_file(file.referenced_data_file())
        .content_offset(file.content_offset())
        .content_size_in_bytes(file.content_size_in_bytes());
    if let Some(id) = file.sort_order_id() {
        builder.sort_order_id(id);
    }
    builder
}
