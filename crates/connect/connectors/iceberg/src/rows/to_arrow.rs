//! Rows as Arrow's columns, from which Parquet is written.

use std::mem::take;

use arrow_array::{RecordBatch, StructArray};
use arrow_buffer::{BooleanBufferBuilder, Buffer, MutableBuffer, NullBufferBuilder};
use arrow_data::ArrayData;
use arrow_schema::{ArrowError, DataType, Fields};

use super::cell::Cell;

/// The values of a field in the rows that have been added. For the whole row, the field is a struct.
pub struct Columns {
    kind: DataType,
    nulls: NullBufferBuilder,
    flags: BooleanBufferBuilder,
    bytes: MutableBuffer,
    /// Where each text, list or map ends.
    ends: Vec<i32>,
    parts: Vec<Columns>,
    /// The number of NaNs, also in earlier batches.
    nans: u64,
}

impl Columns {
    pub fn of_rows(fields: Fields) -> Columns {
        Columns::new(&DataType::Struct(fields))
    }

    fn new(kind: &DataType) -> Columns {
        let parts = match kind {
            DataType::Struct(fields) => fields.iter().map(|field| Columns::new(field.data_type())).collect(),
            DataType::List(field) | DataType::Map(field, _) => vec![Columns::new(field.data_type())],
            _ => Vec::new(),
        };
        Columns {
            kind: kind.clone(),
            nulls: NullBufferBuilder::new(0),
            flags: BooleanBufferBuilder::new(0),
            bytes: MutableBuffer::new(0),
            ends: Vec::new(),
            parts,
            nans: 0,
        }
    }

    /// The number of NaNs so far in each column without parts, in Parquet's order.
    pub fn nan_counts(&self) -> Vec<u64> {
        if self.parts.is_empty() {
            vec![self.nans]
        } else {
            self.parts.iter().flat_map(Columns::nan_counts).collect()
        }
    }

    /// Takes the first value from `input`. It must have been made for this type.
    pub fn push(&mut self, input: &mut &[u8]) {
        let cell = Cell::read(input);
        self.nans += u64::from(matches!(cell, Cell::Float(number) if number.is_nan()));
        match (cell, &self.kind) {
            (Cell::Null | Cell::Unchanged, _) => return self.push_null(),
            (Cell::Integer(number), DataType::Boolean) => self.flags.append(number != 0),
            (Cell::Integer(number), DataType::Int32 | DataType::Date32) => self.bytes.push(number as i32),
            (Cell::Integer(number), _) => self.bytes.push(number),
            (Cell::Float(number), DataType::Float32) => self.bytes.push(number as f32),
            (Cell::Float(number), _) => self.bytes.push(number),
            (Cell::Decimal(number), _) => self.bytes.push(number),
            (Cell::Bytes(bytes), _) => {
                self.bytes.extend_from_slice(bytes);
                self.ends.push(self.bytes.len() as i32);
            }
            (Cell::Group(_), DataType::Struct(_)) => self.parts.iter_mut().for_each(|part| part.push(input)),
            (Cell::Group(count), DataType::Map(..)) => {
                let entries = &mut self.parts[0];
                (0..count).for_each(|index| entries.parts[index % 2].push(input));
                entries.nulls.append_n_non_nulls(count / 2);
                self.ends.push(entries.nulls.len() as i32);
            }
            (Cell::Group(count), _) => {
                (0..count).for_each(|_| self.parts[0].push(input));
                self.ends.push(self.parts[0].nulls.len() as i32);
            }
        }
        self.nulls.append_non_null();
    }

    fn push_null(&mut self) {
        match &self.kind {
            DataType::Boolean => self.flags.append(false),
            DataType::Struct(_) => self.parts.iter_mut().for_each(Columns::push_null),
            DataType::FixedSizeBinary(len) => self.bytes.extend_zeros(*len as usize),
            kind => match kind.primitive_width() {
                Some(len) => self.bytes.extend_zeros(len),
                None => self.ends.push(self.ends.last().copied().unwrap_or(0)),
            },
        }
        self.nulls.append_null();
    }

    /// Returns the rows, and begins again without any.
    ///
    /// # Errors
    /// A required column has a null, or a text is not UTF-8. Only rows from damaged files have that.
    pub fn take_batch(&mut self) -> Result<RecordBatch, ArrowError> {
        Ok(StructArray::from(self.take_data()?).into())
    }

    fn take_data(&mut self) -> Result<ArrayData, ArrowError> {
        let offsets = std::iter::once(0).chain(take(&mut self.ends));
        let bytes = Buffer::from(take(&mut self.bytes));
        let buffers = match self.kind {
            DataType::Boolean => vec![self.flags.finish().into_inner()],
            DataType::Struct(_) => Vec::new(),
            DataType::List(_) | DataType::Map(..) => vec![offsets.collect()],
            DataType::Utf8 => vec![offsets.collect(), bytes],
            DataType::LargeBinary => vec![offsets.map(i64::from).collect(), bytes],
            _ => vec![bytes],
        };
        let parts = self.parts.iter_mut().map(Columns::take_data).collect::<Result<_, _>>()?;
        let builder = ArrayData::builder(self.kind.clone()).len(self.nulls.len()).nulls(self.nulls.finish());
        builder.buffers(buffers).child_data(parts).align_buffers(true).build()
    }
}
