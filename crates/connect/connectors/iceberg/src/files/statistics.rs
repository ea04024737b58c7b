//! What a manifest says about the columns of a file, limited by the table's `write.metadata.metrics.*`.

use std::collections::HashMap;

use iceberg::metadata_columns::RESERVED_FIELD_ID_DELETE_FILE_PATH;
use iceberg::spec::{DataFileBuilder, Datum, PrimitiveLiteral, PrimitiveType, Schema};
use parquet::file::metadata::{ColumnChunkMetaData, ParquetMetaData};
use parquet::file::statistics::Statistics;

use crate::rows::cell::path_of;

const PREFIX: &str = "write.metadata.metrics.";
/// Ids often have a long common beginning. Bounds that go beyond it let upserts skip files.
const ID_BOUND_LEN: usize = 64;

#[derive(Clone, Copy, PartialEq)]
enum Mode {
    None,
    Counts,
    /// Counts, and bounds with at most this number of characters or bytes.
    Bounds(usize),
}

impl Mode {
    fn parse(text: &str) -> Option<Mode> {
        Some(match text.trim().to_ascii_lowercase().as_str() {
            "none" => Mode::None,
            "counts" => Mode::Counts,
            "full" => Mode::Bounds(usize::MAX),
            other => Mode::Bounds(other.strip_prefix("truncate(")?.strip_suffix(')')?.parse().ok()?),
        })
    }
}

pub struct Limits {
    default: Option<Mode>,
    by_column: HashMap<String, Mode>,
    /// Without a default, only this number of columns has statistics.
    columns_max: usize,
}

impl Limits {
    /// # Errors
    /// The name of an invalid property.
    pub fn new(properties: &HashMap<String, String>) -> Result<Limits, String> {
        let mut limits = Limits { default: None, by_column: HashMap::new(), columns_max: 100 };
        for (name, value) in properties {
            let mode = || Mode::parse(value).ok_or_else(|| name.clone());
            match name.strip_prefix(PREFIX) {
                Some("default") => limits.default = Some(mode()?),
                Some("max-inferred-column-defaults") => {
                    limits.columns_max = value.trim().parse().map_err(|_| name.clone())?
                }
                Some(rest) if let Some(column) = rest.strip_prefix("column.") => {
                    limits.by_column.insert(column.to_owned(), mode()?);
                }
                _ => {}
            }
        }
        Ok(limits)
    }

    fn mode(&self, id: i32, schema: &Schema) -> Mode {
        // Parquet counts the values in lists and maps differently, so Java has no statistics for them either.
        let Some(path) = path_of(schema.as_struct().fields(), id) else { return Mode::None };
        // Readers know by these bounds which data file a delete file belongs to.
        if id == RESERVED_FIELD_ID_DELETE_FILE_PATH {
            return Mode::Bounds(usize::MAX);
        }
        let own = schema.name_by_field_id(id).and_then(|name| self.by_column.get(name)).copied();
        own.or(self.default).unwrap_or_else(|| match path[0] {
            _ if schema.identifier_field_ids().any(|identifier| identifier == id) => {
                Mode::Bounds(ID_BOUND_LEN)
            }
            position if position < self.columns_max => Mode::Bounds(16),
            _ => Mode::None,
        })
    }

    /// The statistics of a file. `nans` has the number of NaNs in each of its columns.
    pub fn describe(&self, footer: &ParquetMetaData, nans: &[u64], schema: &Schema) -> DataFileBuilder {
        let [mut sizes, mut values, mut nulls, mut nan_counts] = [(); 4].map(|()| HashMap::new());
        let [mut lower, mut upper] = [(); 2].map(|()| HashMap::new());
        for (position, column) in footer.file_metadata().schema_descr().columns().iter().enumerate() {
            let info = column.self_type().get_basic_info();
            let Some(field) = info.has_id().then(|| schema.field_by_id(info.id())).flatten() else {
                continue;
            };
            let chunks = || footer.row_groups().iter().map(|group| group.column(position));
            let mode = self.mode(field.id, schema);
            if mode == Mode::None {
                continue;
            }
            sizes.insert(field.id, chunks().map(|chunk| chunk.compressed_size() as u64).sum());
            values.insert(field.id, chunks().map(|chunk| chunk.num_values() as u64).sum());
            let null_count: Option<u64> = chunks().map(|chunk| chunk.statistics()?.null_count_opt()).sum();
            nulls.extend(null_count.map(|count| (field.id, count)));
            nan_counts.extend(field.field_type.is_floating_type().then_some((field.id, nans[position])));
            if let (Mode::Bounds(len), Some(kind)) = (mode, field.field_type.as_primitive_type()) {
                for (bounds, is_upper) in [(&mut lower, false), (&mut upper, true)] {
                    let bound =
                        bound(chunks(), kind, is_upper).and_then(|bound| shortened(&bound, len, is_upper));
                    bounds.extend(bound.map(|bound| (field.id, bound)));
                }
            }
        }
        let mut builder = DataFileBuilder::default();
        builder
            .column_sizes(sizes)
            .value_counts(values)
            .null_value_counts(nulls)
            .nan_value_counts(nan_counts);
        builder.lower_bounds(lower).upper_bounds(upper);
        builder
    }
}

/// The bound of a column in all row groups; `None` if one with values has none.
fn bound<'a>(
    chunks: impl Iterator<Item = &'a ColumnChunkMetaData>,
    kind: &PrimitiveType,
    is_upper: bool,
) -> Option<Datum> {
    let mut outermost: Option<Datum> = None;
    for chunk in chunks {
        let statistics = chunk.statistics()?;
        if statistics.null_count_opt() == Some(chunk.num_values() as u64) {
            continue;
        }
        let mut bytes =
            if is_upper { statistics.max_bytes_opt() } else { statistics.min_bytes_opt() }?.to_vec();
        // Iceberg has the highest byte of a decimal first, also if Parquet stores it as an integer.
        if matches!(
            (kind, statistics),
            (PrimitiveType::Decimal { .. }, Statistics::Int32(_) | Statistics::Int64(_))
        ) {
            bytes.reverse();
        }
        let datum = Datum::try_from_bytes(&bytes, kind.clone()).ok().filter(|datum| !datum.is_nan())?;
        if outermost.as_ref().is_none_or(|known| (datum > *known) == is_upper) {
            outermost = Some(datum);
        }
    }
    outermost
}

/// A bound with at most `len` characters or bytes; `None` if there is none.
fn shortened(bound: &Datum, len: usize, is_upper: bool) -> Option<Datum> {
    match (bound.literal(), bound.data_type()) {
        (PrimitiveLiteral::String(text), _) if text.chars().nth(len).is_some() => {
            let mut characters: Vec<char> = text.chars().take(len).collect();
            if is_upper {
                increment(&mut characters, |last| (last..=char::MAX).nth(1))?;
            }
            Some(Datum::string(String::from_iter(characters)))
        }
        (PrimitiveLiteral::Binary(bytes), PrimitiveType::Binary) if bytes.len() > len => {
            let mut bytes = bytes[..len].to_vec();
            if is_upper {
                increment(&mut bytes, |last| last.checked_add(1))?;
            }
            Some(Datum::binary(bytes))
        }
        // Java compares UUIDs as signed numbers, so it would skip files that have the value.
        (_, PrimitiveType::Uuid) => None,
        _ => Some(bound.clone()),
    }
}

/// Makes a sequence greater than all that begin with it.
fn increment<T>(items: &mut Vec<T>, next: impl Fn(T) -> Option<T>) -> Option<()> {
    loop {
        if let Some(greater) = next(items.pop()?) {
            items.push(greater);
            return Some(());
        }
    }
}
